/*
 * key_formula.h: the MySQL expression for a virtual sort key (index/virtual_key.h).
 *
 * It must give the bytes of kluster_key_of_row(). kluster.check_indexes() compares both.
 */
#ifndef KLUSTER_KEY_FORMULA_H
#define KLUSTER_KEY_FORMULA_H

#include "postgres.h"

#include "table/table_shape.h"

/* NULL if MySQL cannot compute the key. The shape needs only its columns. */
extern char *kluster_key_formula(const KlusterTableShape *shape, const KlusterIndexDefinition *definition);

/* The columns of a virtual sort key, for CREATE TABLE or ALTER TABLE. Each begins with `words`. */
extern char *
kluster_virtual_key_text(const char *words, const KlusterTableShape *shape, const KlusterIndexColumn *column);

/* The clauses that drop them. */
extern char *kluster_drop_virtual_key_text(const KlusterIndexColumn *column);

#endif
