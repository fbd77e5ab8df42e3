/* covered_rows.c: tables of which the snapshot has lost rows. */
#include "postgres.h"

#include "access/xact.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "read/covered_rows.h"
#include "remote/connections/level.h"

typedef struct Cover
{
	Oid relid;
	TransactionId writer; /* the (sub)transaction */
	struct Cover *next;
	MemoryContextCallback end;
} Cover;

static Cover *covers = NULL;

static void
forget(void *argument)
{
	covers = NULL;
}

static bool
is_covered(Oid relid)
{
	for (const Cover *cover = covers; cover != NULL; cover = cover->next)
		if (cover->relid == relid && TransactionIdIsCurrentTransactionId(cover->writer))
			return true;
	return false;
}

void
kluster_note_covered_rows(Oid relid)
{
	bool is_for_outer = kluster_writing_level() < GetCurrentTransactionNestLevel();
	Cover *cover;

	if (is_covered(relid))
		return;
	cover = MemoryContextAlloc(TopTransactionContext, sizeof(Cover));
	*cover = (Cover){relid,
					 is_for_outer ? GetTopTransactionId() : GetCurrentTransactionId(),
					 covers,
					 {forget, NULL}};
	MemoryContextRegisterResetCallback(TopTransactionContext, &cover->end);
	covers = cover;
}

void
kluster_refuse_covered_rows(Oid relid)
{
	if (is_covered(relid))
		ereport(
			ERROR,
			(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
			 errmsg("could not serialize access, because a primary key of table \"%s\" was reused",
					get_rel_name(relid)),
			 errdetail(
				 "This transaction has stored the key of a row that another one has removed since the snapshot."),
			 errhint("Run the transaction again.")));
}
