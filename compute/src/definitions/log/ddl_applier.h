/*
 * ddl_applier.h: the background process that applies a series of entries in one database.
 *
 * The entries of one transaction are applied in one, so that no session sees half of a migration. If that fails, they are applied
 * one by one. This finds the entry that an administrator may have to skip.
 */
#ifndef KLUSTER_DDL_APPLIER_H
#define KLUSTER_DDL_APPLIER_H

/* Number of entries per read, unless a transaction has more. */
#define KLUSTER_ENTRY_BATCH 500

/* Arguments of an applier; must fit into bgw_extra. */
typedef struct KlusterApplierOrder
{
	char database[NAMEDATALEN];
	uint64 after;
	uint64 up_to;
	int holder;		 /* its process id; 0: none */
	uint64 snapshot; /* to which the entries belong; 0: the log */
} KlusterApplierOrder;

/* Starts an applier and waits for its end; false on failure. */
extern bool kluster_run_applier(const KlusterApplierOrder *order);

#endif
