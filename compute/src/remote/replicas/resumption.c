/*
 * resumption.c: compares the rows of a repeated statement with those that were returned (see resumption.h).
 */
#include "postgres.h"

#include "common/hashfn.h"

#include "remote/replicas/resumption.h"

static void
raise_difference(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errmsg("a replica has failed in the middle of a result"),
			 errdetail("The primary cannot continue it, because the rows that were read have changed."),
			 errhint("Run the transaction again.")));
}

bool
kluster_is_new_row(KlusterResumption *resumption, int columns, char **values, const unsigned long *lengths)
{
	uint64 hash = 1;

	for (int i = 0; i < columns; i++)
		hash = values[i] == NULL
				   ? hash_bytes_uint32_extended(0, ~hash)
				   : hash_bytes_extended((const unsigned char *) values[i], (int) lengths[i], hash);
	resumption->read.hashes += hash;
	if (++resumption->read.count > resumption->returned.count)
	{
		resumption->returned = resumption->read;
		return true;
	}
	if (resumption->read.count == resumption->returned.count &&
		resumption->read.hashes != resumption->returned.hashes)
		raise_difference();
	return false;
}

void
kluster_end_resumption(const KlusterResumption *resumption)
{
	if (resumption->read.count < resumption->returned.count)
		raise_difference();
}
