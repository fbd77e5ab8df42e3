/*
 * survey.h: lists what another database keeps outside of PostgreSQL. A background process reads its catalogs.
 */
#ifndef KLUSTER_SURVEY_H
#define KLUSTER_SURVEY_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "definitions/sequences/sequence_row.h"

typedef struct KlusterSurveyedTable
{
	NameData schema;
	NameData name;
	uint32 shard;	/* KLUSTER_ALL_SHARDS: mirrored */
	bool is_mapped; /* it is not from CREATE TABLE, or has another name in MySQL */
} KlusterSurveyedTable;

/* The end of a sequence's key in a copy of its database, from kluster.sequences. It does not grow in copies of copies. */
#define KLUSTER_COPIED_KEY "'.' || left(encode(sha256(convert_to(id, 'UTF8')), 'hex'), 32)"

typedef struct KlusterSurveyedSequence
{
	KlusterSequence sequence;
	NameData copied_key;
} KlusterSurveyedSequence;

typedef struct KlusterSurvey
{
	List *tables; /* by schema. Without the foreign tables that name their MySQL database */
	List *sequences;
} KlusterSurvey;

extern KlusterSurvey kluster_survey(const char *database);

#endif
