/*
 * own_program.h: recognizes the manager, the agents and their tools by application_name.
 *
 * Anybody can choose such a name, so it counts only for a superuser. The caller checks that.
 */
#ifndef KLUSTER_OWN_PROGRAM_H
#define KLUSTER_OWN_PROGRAM_H

#include "postgres.h"

#define KLUSTER_READER_NAME "kluster definitions"

typedef enum KlusterProgram
{
	KLUSTER_APPLICATION,
	KLUSTER_MANAGER, /* or an agent, in their usual sessions */
	KLUSTER_DEFINITION_READER,
	KLUSTER_OTHER_TASK, /* of theirs, such as an import */
	KLUSTER_BACKUP_DUMP
} KlusterProgram;

/* `name`: may be NULL. */
extern KlusterProgram kluster_program_named(const char *name);

#endif
