/*
 * surroundings.c: goes back to the user and the settings of an outer query for a moment.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/guc_tables.h"

#include "base/compat.h"
#include "read/expressions/surroundings.h"

KlusterSurroundings
kluster_surroundings(void)
{
	KlusterSurroundings now = {.level = NewGUCNestLevel()};

	AtEOXact_GUC(true, now.level);
	GetUserIdAndSecContext(&now.user, &now.context);
	return now;
}

static const char *
text_of(struct config_generic *parameter, union config_var_val value)
{
	switch (parameter->vartype)
	{
		case PGC_BOOL:
			return value.boolval ? "on" : "off";
		case PGC_INT:
			return psprintf("%d", value.intval);
		case PGC_REAL:
			return psprintf("%.17g", value.realval);
		case PGC_ENUM:
			return config_enum_lookup_by_value((struct config_enum *) parameter, value.enumval);
		default:
			return value.stringval;
	}
}

/* Only what functions have set for their own duration. The user is set apart from this. Returns false if there is nothing. */
static bool
take_back(struct config_generic *parameter, int level)
{
	const GucStack *first = NULL;

	for (const GucStack *entry = parameter->stack; entry != NULL && entry->nest_level >= level;
		 entry = entry->prev)
		if (entry->state == GUC_SAVE)
			first = entry;
	if (first == NULL || (parameter->flags & GUC_NOT_WHILE_SEC_REST) != 0)
		return false;
	(void) set_config_option(parameter->name, text_of(parameter, first->prior.val), PGC_SUSET, PGC_S_SESSION,
							 GUC_ACTION_SAVE, true, 0, false);
	return true;
}

void
kluster_run_in(const KlusterSurroundings *surroundings, void (*work)(void *argument), void *argument)
{
	KlusterSurroundings now = kluster_surroundings();
	int count = 0;
	struct config_generic **parameters =
		now.level > surroundings->level ? kluster_all_parameters(&count) : NULL;
	bool differs = now.user != surroundings->user || now.context != surroundings->context;
	/* In any case, so that an error leaves a trace (expressions/attempt.c). */
	int level = NewGUCNestLevel();

	for (int i = 0; i < count; i++)
		differs |= take_back(parameters[i], surroundings->level);
	if (parameters != NULL)
		kluster_free_parameters(parameters);
	if (!differs)
	{
		work(argument);
		AtEOXact_GUC(true, level);
		return;
	}
	SetUserIdAndSecContext(surroundings->user, surroundings->context | SECURITY_LOCAL_USERID_CHANGE);
	work(argument);
	/* What the query has set must not reach the function either. */
	AtEOXact_GUC(false, level);
	SetUserIdAndSecContext(now.user, now.context);
}
