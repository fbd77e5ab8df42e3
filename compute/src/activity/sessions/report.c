/*
 * report.c: collects the report of this compute node (see report.h).
 */
#include "postgres.h"

#include <netdb.h>

#include "commands/dbcommands.h"
#include "common/ip.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "utils/array.h"
#include "utils/fmgrprotos.h"

#include "activity/sessions/relation_names.h"
#include "activity/sessions/report.h"
#include "base/compat.h"
#include "base/shared_memory.h"
#include "base/wait_note.h"
#include "cluster/advisory/advisory.h"
#include "cluster/locks/holders.h"
#include "remote/connections/deadlock.h"
#include "topology/topology.h"

static KlusterProcess *
process_in_slot(int slot, const KlusterWaitNote *note)
{
	KlusterProcess *process = palloc0(sizeof(KlusterProcess));
	const PGPROC *leader = ProcGlobal->allProcs[slot].lockGroupLeader;
	int owner = leader == NULL ? note->pid : leader->pid;
	uint32 node = kluster_topology()->comp_id;

	process->pid = note->pid;
	process->mark = note->mark;
	process->transaction = unconstify(char *, kluster_transaction_in_slot(slot));
	process->has_definitions_lock = note->has_definitions_lock;
	if (kluster_session_of_holder(owner, &node, &owner) || owner != note->pid)
	{
		process->owner_node = node;
		process->owner_pid = owner;
	}
	if (note->kind != KLUSTER_NO_WAIT)
	{
		process->note = note->kind;
		process->note_number = (int64) note->number;
		process->note_text = note->text[0] == '\0' ? NULL : pstrdup(note->text);
		process->note_since = note->since;
	}
	return process;
}

static KlusterProcess *
find_process(const KlusterReport *report, int pid)
{
	ListCell *cell;

	foreach(cell, report->processes)
		if (((KlusterProcess *) lfirst(cell))->pid == pid)
			return lfirst(cell);
	return NULL;
}

List *
kluster_local_blockers(int pid)
{
	ArrayType *array = DatumGetArrayTypeP(DirectFunctionCall1(pg_blocking_pids, Int32GetDatum(pid)));
	List *blockers = NIL;

	for (int i = 0; i < ArrayGetNItems(ARR_NDIM(array), ARR_DIMS(array)); i++)
		blockers = lappend_int(blockers, ((const int32 *) ARR_DATA_PTR(array))[i]);
	return blockers;
}

char *
kluster_advisory_key_text(uint32 high, uint32 low, int form)
{
	return form == KLUSTER_ONE_KEY ? psprintf(INT64_FORMAT, (int64) (((uint64) high << 32) | low))
								   : psprintf("%d, %d", (int32) high, (int32) low);
}

static char *
kind_of(const LOCKTAG *tag)
{
	switch (tag->locktag_type)
	{
		case LOCKTAG_RELATION:
			return "table lock";
		case LOCKTAG_TUPLE:
			return "row lock";
		case LOCKTAG_ADVISORY:
			return "advisory lock";
		case LOCKTAG_TRANSACTION:
		case LOCKTAG_VIRTUALTRANSACTION:
		case LOCKTAG_SPECULATIVE_TOKEN:
			return "transaction";
		default:
			return "object lock";
	}
}

/* Returns the relations (KlusterWantedName) that they wait for. */
static List *
add_lock_waits(const KlusterReport *report)
{
	const LockData *all = GetLockStatusData();
	List *wanted = NIL;

	for (int i = 0; i < all->nelements; i++)
	{
		const LockInstanceData *each = &all->locks[i];
		const LOCKTAG *tag = &each->locktag;
		KlusterProcess *process = each->waitLockMode == NoLock ? NULL : find_process(report, each->pid);
		KlusterWantedName *name;

		if (process == NULL)
			continue;
		process->waits_for = kind_of(tag);
		process->wait_start = each->waitStart;
		process->blockers = kluster_local_blockers(each->pid);
		if (tag->locktag_type == LOCKTAG_ADVISORY)
			process->wait_object =
				kluster_advisory_key_text(tag->locktag_field2, tag->locktag_field3, tag->locktag_field4);
		if (tag->locktag_type != LOCKTAG_RELATION && tag->locktag_type != LOCKTAG_TUPLE)
			continue;
		name = palloc(sizeof(KlusterWantedName));
		*name = (KlusterWantedName){tag->locktag_field1, tag->locktag_field2, &process->wait_object};
		wanted = lappend(wanted, name);
	}
	return wanted;
}

static char *
state_of(BackendState state)
{
	switch (state)
	{
		case STATE_IDLE:
			return "idle";
		case STATE_RUNNING:
			return "active";
		case STATE_IDLEINTRANSACTION:
			return "idle in transaction";
		case STATE_FASTPATH:
			return "fastpath function call";
		case STATE_IDLEINTRANSACTION_ABORTED:
			return "idle in transaction (aborted)";
		case STATE_DISABLED:
			return "disabled";
		default:
			return NULL;
	}
}

static char *
client_of(const SockAddr *address)
{
	char host[NI_MAXHOST];
	char port[NI_MAXSERV];

	if (address->addr.ss_family == AF_UNIX)
		return "local";
	if (address->salen == 0 || pg_getnameinfo_all(&address->addr, address->salen, host, sizeof(host), port,
												  sizeof(port), NI_NUMERICHOST | NI_NUMERICSERV) != 0)
		return NULL;
	return psprintf(address->addr.ss_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host, port);
}

static void
add_activity(KlusterProcess *process, const PgBackendStatus *status)
{
	const char *worker =
		status->st_backendType == B_BG_WORKER ? GetBackgroundWorkerTypeByPid(status->st_procpid) : NULL;

	if (status->st_backendType != B_BACKEND)
		process->worker = pstrdup(worker != NULL ? worker : GetBackendTypeDesc(status->st_backendType));
	process->database = get_database_name(status->st_databaseid);
	process->role = GetUserNameFromId(status->st_userid, true);
	process->application = pstrdup(status->st_appname);
	process->client = client_of(&status->st_clientaddr);
	process->state = state_of(status->st_state);
	process->query = pgstat_clip_activity(status->st_activity_raw);
	process->backend_start = status->st_proc_start_timestamp;
	process->transaction_start = status->st_xact_start_timestamp;
	process->query_start = status->st_activity_start_timestamp;
}

static void
add_activities(const KlusterReport *report)
{
	pgstat_clear_backend_activity_snapshot();
	for (int i = 1; i <= pgstat_fetch_stat_numbackends(); i++)
	{
		const PgBackendStatus *status = kluster_backend_status(i);
		KlusterProcess *process = find_process(report, status->st_procpid);

		if (process != NULL)
			add_activity(process, status);
	}
}

KlusterReport *
kluster_own_report(bool with_activity)
{
	KlusterReport *report = palloc0(sizeof(KlusterReport));
	bool has_lock_waits = false;
	List *wanted = NIL;

	report->name = pstrdup(kluster_topology()->comp_name);
	for (int slot = 0; slot < MaxBackends; slot++)
	{
		KlusterWaitNote note = kluster_note_in_slot(slot);

		if (note.pid == 0)
			continue;
		report->processes = lappend(report->processes, process_in_slot(slot, &note));
		has_lock_waits = has_lock_waits || ProcGlobal->allProcs[slot].waitLock != NULL;
	}
	if (has_lock_waits)
		wanted = add_lock_waits(report);
	if (with_activity)
	{
		add_activities(report);
		kluster_find_relation_names(wanted);
	}
	return report;
}
