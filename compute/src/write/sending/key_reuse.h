/* key_reuse.h: finds the rows of the snapshot that a change would cover (read/covered_rows.h). */
#ifndef KLUSTER_KEY_REUSE_H
#define KLUSTER_KEY_REUSE_H

#include "write/sending/targets.h"

/* Only in REPEATABLE READ: a serializable writer is proved to be as if it had run at its commit, when these rows are gone. */
extern bool kluster_may_reuse_keys(const KlusterChange *change);

/* The rows of other transactions with a primary key that it gives to another row, as the text behind FROM. NULL if it assigns no key. */
extern char *kluster_rows_with_new_keys(const KlusterChange *change);

#endif
