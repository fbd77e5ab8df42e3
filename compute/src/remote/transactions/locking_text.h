/*
 * locking_text.h: makes a query lock all rows that it reads.
 */
#ifndef KLUSTER_LOCKING_TEXT_H
#define KLUSTER_LOCKING_TEXT_H

#include "postgres.h"

/* `clause`: such as " FOR SHARE". In MySQL it holds only for its own SELECT, so each subquery without one gets it too. */
extern char *kluster_locking_query(const char *sql, const char *clause);

#endif
