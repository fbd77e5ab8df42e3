/*
 * request.h: one statement for a shard that answers several statements of a scan.
 *
 * The statements differ only in their values. The request is made of their texts, so it does not matter how a scan finds
 * its rows.
 */
#ifndef KLUSTER_REQUEST_H
#define KLUSTER_REQUEST_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* What the texts do not tell. */
typedef struct KlusterAsking
{
	Oid relid;		   /* InvalidOid: the scan joins tables */
	int fields;		   /* of a row */
	const char *index; /* that the shard shall take; NULL: any */
	bool has_aggregates;
	int64 bound;		  /* rows of each statement that are used at most; 0: all */
	bool has_few_rows;	  /* are expected for each statement without the bound */
	bool is_by_statement; /* the shard shall execute the statements as they are */

	/* Returns the text to send for a SELECT, or for a part of a union. NULL: texts are sent as they are. */
	const char *(*adapt)(const char *sql, void *argument);
	void *argument;
} KlusterAsking;

typedef struct KlusterRequest
{
	const char *sql;
	int count;					   /* it answers so many of the statements, from the first one */
	int fields;					   /* of a row; those behind them tell its statement */
	struct KlusterKeyMap *key_map; /* NULL: rows have the number of their statement */
} KlusterRequest;

/* `statements`: different texts. The request is in the current memory context. */
extern KlusterRequest kluster_make_request(const List *statements, const KlusterAsking *asking);

/* The shard has taken another value for equal to a key. */
#define KLUSTER_NO_STATEMENT (-1)

/* The row is the answer to all statements that get no other one. */
#define KLUSTER_OTHER_STATEMENTS (-2)

/* The number of the statement that a row answers, or one of the two above. */
extern int kluster_statement_of(const KlusterRequest *request, char **values, const unsigned long *lengths);

#endif
