/*
 * reference_known.h: values of foreign keys that need no further request in this transaction.
 *
 * For a new value, the transaction has locked the referenced row. For a lost value, no row refers to it, and other transactions cannot add one.
 * So only its own changes at the other end, or the loss of its locks, end this knowledge.
 */
#ifndef KLUSTER_REFERENCE_KNOWN_H
#define KLUSTER_REFERENCE_KNOWN_H

#include "postgres.h"

#include "constraints/reference.h"
#include "read/row_digest.h"

extern KlusterRowDigest kluster_value_digest(const KlusterReference *reference, const KlusterKeyRow *row);

extern bool kluster_is_known_value(const KlusterReference *reference, const KlusterKeyRow *row);
extern void kluster_note_known_value(bool at_referenced, KlusterRowDigest value);

/* Those at this end of all keys. */
extern void kluster_forget_known_values(bool at_referenced);

/* Limits the memory. Call it before further values are asked for. */
extern void kluster_trim_known_values(void);

#endif
