/*
 * test_mode.h: with kluster.distribute_for_tests, every new table is distributed by one of its columns.
 *
 * So each test of ordinary tables also tests distributed ones.
 */
#ifndef KLUSTER_TEST_MODE_H
#define KLUSTER_TEST_MODE_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Gives the statement `distribute_by` in the place of a shard, unless it says more about its place, or no column fits. */
extern void kluster_distribute_for_tests(CreateStmt *statement);

#endif
