/*
 * level.c: the subtransaction to which changes belong.
 */
#include "postgres.h"

#include "access/xact.h"

#include "base/assertion.h"
#include "remote/connections/level.h"

static int writing_level = 0;

int
kluster_write_at_level(int level)
{
	int before = writing_level;

	KLUSTER_ASSERT(level >= 0 && level <= GetCurrentTransactionNestLevel());
	writing_level = level;
	return before;
}

int
kluster_writing_level(void)
{
	return writing_level != 0 ? writing_level : GetCurrentTransactionNestLevel();
}
