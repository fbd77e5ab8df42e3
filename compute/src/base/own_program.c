/*
 * own_program.c: recognizes the manager, the agents and their tools (see own_program.h).
 */
#include "postgres.h"

#include "base/own_program.h"

#define MANAGER "kluster"

KlusterProgram
kluster_program_named(const char *name)
{
	if (name == NULL)
		return KLUSTER_APPLICATION;
	if (strcmp(name, MANAGER) == 0)
		return KLUSTER_MANAGER;
	if (strcmp(name, KLUSTER_READER_NAME) == 0)
		return KLUSTER_DEFINITION_READER;
	if (strcmp(name, "pg_dump of " MANAGER) == 0)
		return KLUSTER_BACKUP_DUMP;
	return strncmp(name, MANAGER, strlen(MANAGER)) == 0 ? KLUSTER_OTHER_TASK : KLUSTER_APPLICATION;
}
