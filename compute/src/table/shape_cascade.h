/*
 * shape_cascade.h: checks foreign keys that would change columns in MySQL.
 */
#ifndef KLUSTER_SHAPE_CASCADE_H
#define KLUSTER_SHAPE_CASCADE_H

#include "postgres.h"

#include "table/foreign_key.h"

/*
 * ON DELETE SET NULL, ON UPDATE CASCADE and SET NULL change columns in MySQL, which does not know PostgreSQL's CHECK
 * constraints, domains, generated columns, partitions and deferrable keys. Could the foreign key violate one of these, or
 * NOT NULL?
 */
extern bool kluster_could_break_rules(const KlusterForeignKey *key);

#endif
