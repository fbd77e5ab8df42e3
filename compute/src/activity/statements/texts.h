/*
 * texts.h: the forms of statements on the metadata server, each with its example and its last error.
 *
 * Forms have no values. Examples and errors have, so they are encrypted like the statistics of tables (seal.h).
 */
#ifndef KLUSTER_TEXTS_H
#define KLUSTER_TEXTS_H

#include "postgres.h"

#include "activity/statements/slice.h"

typedef struct KlusterStatementText
{
	uint64 id;
	char *database;
	char *role;
	char *form;
	StringInfo error; /* sealed; NULL: none */
} KlusterStatementText;

typedef struct KlusterStoredExample
{
	char *role;
	char *node;
	uint64 time; /* in µs */
	TimestampTz at;
	char *statement;
	char *plan;
} KlusterStoredExample;

/* The statements that store these lists of KlusterNews and KlusterExample. They may be executed several times. */
extern List *kluster_text_statements(HTAB *slice, List *news, List *examples);

/* The statement that deletes the examples and errors of the roles with these names. NIL: of all roles. */
extern char *kluster_values_deletion(const List *roles);

/* Deletes the texts that are too old or too many. Their counts become those of the other statements. */
extern void kluster_trim_texts(void);

/* A table of all KlusterStatementText, by id. */
extern HTAB *kluster_read_texts(void);

/* NULL if it has none, or if the password of the cluster has changed since. */
extern char *kluster_error_of(const KlusterStatementText *text);
extern KlusterStoredExample *kluster_read_example(uint64 id);

#endif
