/*
 * unique_check.h: checks a deferrable key after rows were written, because MySQL has only an ordinary index for it.
 *
 * The check reads all rows with the written values, with locks. So it also finds the rows of other transactions that
 * are not committed yet, and waits for their end. If two transactions write the same value, the one that checks last
 * finds the row of the other, since both write first and check then. If both wait for each other, MySQL ends one of them
 * with a deadlock. So a value that was found to be unique needs no further check: whoever writes it again checks it.
 */
#ifndef KLUSTER_UNIQUE_CHECK_H
#define KLUSTER_UNIQUE_CHECK_H

#include "postgres.h"

#include "constraints/key_check.h"
#include "constraints/written_keys.h"

/* Copies the values into the current memory context. */
extern KlusterKeyCheck *kluster_make_unique_check(const KlusterWrittenKey *written);

#endif
