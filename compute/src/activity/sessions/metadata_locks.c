/*
 * metadata_locks.c: which of MySQL's metadata locks conflict (see metadata_locks.h).
 */
#include "postgres.h"

#include "activity/sessions/metadata_locks.h"

enum
{
	READ = 1 << 0,
	WRITE = 1 << 1,
	UPGRADABLE = 1 << 2,
	READ_ONLY = 1 << 3,
	NO_WRITE = 1 << 4,
	NO_READ_WRITE = 1 << 5
};

typedef struct Mode
{
	const char *name;
	int bit;
	int granted; /* those that it waits for, besides EXCLUSIVE */
	int pending;
} Mode;

static const Mode modes[] = {
	{"SHARED_READ", READ, NO_READ_WRITE, NO_READ_WRITE},
	{"SHARED_WRITE", WRITE, READ_ONLY | NO_WRITE | NO_READ_WRITE, NO_WRITE | NO_READ_WRITE},
	{"SHARED_WRITE_LOW_PRIO", WRITE, READ_ONLY | NO_WRITE | NO_READ_WRITE,
	 READ_ONLY | NO_WRITE | NO_READ_WRITE},
	{"SHARED_UPGRADABLE", UPGRADABLE, UPGRADABLE | NO_WRITE | NO_READ_WRITE, 0},
	{"SHARED_READ_ONLY", READ_ONLY, WRITE | NO_READ_WRITE, WRITE | NO_READ_WRITE},
	{"SHARED_NO_WRITE", NO_WRITE, WRITE | UPGRADABLE | NO_WRITE | NO_READ_WRITE, 0},
	{"SHARED_NO_READ_WRITE", NO_READ_WRITE, ~0, 0},
};

static Mode
mode_of(const char *name)
{
	for (size_t i = 0; i < lengthof(modes); i++)
		if (strcmp(modes[i].name, name) == 0)
			return modes[i];
	return (Mode){name, 0, 0, 0};
}

static bool
is_exclusive(const char *mode)
{
	return strcmp(mode, "EXCLUSIVE") == 0;
}

/* Statements that write hold INTENTION_EXCLUSIVE on these, and those that keep writers out hold SHARED. */
static bool
is_scope(const char *object)
{
	static const char *const scopes[] = {"GLOBAL", "COMMIT", "BACKUP LOCK", "SCHEMA", "TABLESPACE"};

	for (size_t i = 0; i < lengthof(scopes); i++)
		if (strcmp(scopes[i], object) == 0)
			return true;
	return false;
}

bool
kluster_waits_for_granted(const char *object, const char *wanted, const char *held)
{
	if (is_exclusive(wanted) || is_exclusive(held))
		return true;
	return is_scope(object) ? strcmp(wanted, held) != 0 : (mode_of(wanted).granted & mode_of(held).bit) != 0;
}

bool
kluster_waits_for_pending(const char *object, const char *wanted, const char *other)
{
	if (is_exclusive(wanted) || is_exclusive(other))
		return !is_exclusive(wanted);
	if (is_scope(object))
		return strcmp(wanted, "SHARED") != 0 && strcmp(other, "SHARED") == 0;
	return (mode_of(wanted).pending & mode_of(other).bit) != 0;
}
