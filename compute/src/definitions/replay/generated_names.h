/*
 * generated_names.h: makes all compute nodes choose the same name for an index, a constraint or a sequence.
 *
 * PostgreSQL chooses t_a_idx2 because t_a_idx and t_a_idx1 exist. These must keep their names until the entry is in the log.
 */
#ifndef KLUSTER_GENERATED_NAMES_H
#define KLUSTER_GENERATED_NAMES_H

extern void kluster_keep_predecessors(const char *name, Oid schema);

#endif
