/*
 * execution.c: who runs which statement, and for which calls the extra work of a sample or a plan is done.
 */
#include "postgres.h"

/* The headers of GSS may be missing; the structures are the same without it. */
#undef ENABLE_GSS

#include "access/xact.h"
#include "common/hashfn.h"
#include "libpq/libpq-be.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/memutils.h"
#include "utils/syscache.h"
#include "utils/timestamp.h"

#include "activity/statements/allowance.h"
#include "activity/statements/execution.h"
#include "activity/statements/totals.h"
#include "base/own_program.h"
#include "remote/statements/session_rows.h"

/* A statement is a newcomer until it has so many samples. */
#define FIRST_SAMPLES 5

/* All in µs. */
#define SAMPLE_PAUSE 1000000
#define SLOW 5000		  /* it is worth a question to a shard */
#define VERY_SLOW 1000000 /* the question costs nothing in comparison */

/* A call is a surprise if it takes so many times as long as usual. */
#define SURPRISE 4

/*
 * On a busy server calls are slow because they wait, and a question costs the shard as much as several short statements. So a session asks
 * only once in VAIN_PAUSE, after MOST_IN_VAIN answers with FEW_ROWS. That does not hold for newcomers and for LONG surprises.
 */
#define VAIN_PAUSE INT64CONST(1000000)
#define MOST_IN_VAIN 10
#define LONG 100000
#define FEW_ROWS 1000

static TimestampTz vain_until = 0;

/* Forms of statements with parameters, which come again with the same text. */
#define KEPT_FORMS 64

typedef struct KeptForm
{
	uint64 text_hash;
	KlusterForm *form; /* only as long as its text needs */
} KeptForm;

static struct
{
	Oid id; /* InvalidOid: the rest may be outdated */
	bool is_superuser;
	bool is_service;
	NameData name;
	uint64 hash; /* with the database */
} role;

static void
forget_role(Datum argument, int cache, uint32 hash)
{
	role.id = InvalidOid;
}

static void
name_role(const char *name)
{
	const char *database = MyProcPort->database_name;

	namestrcpy(&role.name, name);
	role.hash = hash_combine64(hash_bytes_extended((const unsigned char *) name, strlen(name), 0),
							   hash_bytes_extended((const unsigned char *) database, strlen(database), 1));
}

/* Without the catalogs, only the role that has logged in has a known name. */
static void
follow_login(void)
{
	if (role.hash == 0)
	{
		/* The roles of src/base/engines/postgres/configuration.ts. */
		role.is_service = strcmp(MyProcPort->user_name, "kluster_agent") == 0 ||
						  strcmp(MyProcPort->user_name, "kluster_pooler") == 0;
		role.is_superuser = true;
		CacheRegisterSyscacheCallback(AUTHOID, forget_role, (Datum) 0);
	}
	if (role.hash == 0 || GetOuterUserId() == GetAuthenticatedUserId())
	{
		name_role(MyProcPort->user_name);
		role.id = InvalidOid;
	}
}

void
kluster_follow_role(void)
{
	const char *name;

	if (likely(role.id == GetOuterUserId()) || !IsTransactionState())
		return;
	follow_login();
	role.is_superuser = superuser_arg(GetAuthenticatedUserId());
	name = GetUserNameFromId(GetOuterUserId(), true);
	if (name != NULL)
		name_role(name);
	role.id = GetOuterUserId();
}

/* Managers and their jobs are superusers with these names of applications. Other roles cannot hide behind them. */
bool
kluster_is_tracked_session(void)
{
	KlusterProgram program;

	if (unlikely(role.id != GetOuterUserId()))
		follow_login();
	program = role.is_superuser ? kluster_program_named(application_name) : KLUSTER_APPLICATION;
	return !role.is_service && program != KLUSTER_MANAGER && program != KLUSTER_BACKUP_DUMP;
}

static Size
size_of_form(const KlusterForm *form)
{
	return offsetof(KlusterForm, text) + form->length + 1;
}

static void
read_form(KlusterForm *form, const char *text, int length, KlusterReading reading)
{
	static KeptForm forms[KEPT_FORMS];
	uint64 hash;
	KeptForm *kept;

	if (reading != KLUSTER_READ_ALL || memchr(text, '$', length) == NULL)
	{
		kluster_read_form(form, text, length, reading);
		return;
	}
	hash = hash_bytes_extended((const unsigned char *) text, length, 0);
	kept = &forms[hash % KEPT_FORMS];
	if (kept->form != NULL && kept->text_hash == hash)
	{
		memcpy(form, kept->form, size_of_form(kept->form));
		return;
	}
	kluster_read_form(form, text, length, reading);
	if (kept->form != NULL)
		pfree(kept->form);
	*kept =
		(KeptForm){hash, MemoryContextAllocExtended(TopMemoryContext, size_of_form(form), MCXT_ALLOC_NO_OOM)};
	if (kept->form != NULL)
		memcpy(kept->form, form, size_of_form(form));
}

void
kluster_identify_run(KlusterRun *run, const char *text, int length, KlusterReading reading)
{
	KlusterIdentity *identity = &run->identity;

	read_form(&identity->form, text, length, reading);
	identity->id =
		hash_bytes_extended((const unsigned char *) &identity->form.hash, sizeof(uint64), role.hash);
	if (identity->id == KLUSTER_OTHER_STATEMENTS)
		identity->id++;
	identity->role = role.name;
	namestrcpy(&identity->database, MyProcPort->database_name);
	run->is_fetch = reading == KLUSTER_READ_CURSOR;
	run->experience = kluster_experience_of(identity->id);
}

/* If such a statement is slow, it waits. To measure each call would add to the load for which it waits. */
static bool
reads_few_rows(const KlusterExperience *experience)
{
	return experience->samples >= FIRST_SAMPLES && experience->usual_rows < FEW_ROWS;
}

static bool
is_promising(TimestampTz now)
{
	/* The clock can be set back. */
	vain_until = Min(vain_until, now + (MOST_IN_VAIN + 1) * VAIN_PAUSE);
	return vain_until < now + MOST_IN_VAIN * VAIN_PAUSE;
}

static bool
wants_sample(const KlusterExperience *experience, TimestampTz now)
{
	bool is_due = now - experience->sampled_at >= SAMPLE_PAUSE;

	/* If it has become very slow, its plan may have changed. */
	if (reads_few_rows(experience))
		return is_due && is_promising(now) &&
			   kluster_is_allowed(experience->usual_time >= VERY_SLOW ? KLUSTER_FOR_SURPRISE
																	  : KLUSTER_FOR_ROUTINE,
								  now);
	if (experience->usual_time >= VERY_SLOW)
		return true;
	/* Without a sample, each call of a slow one would stay a surprise. */
	if (experience->samples < FIRST_SAMPLES)
		return kluster_is_allowed(experience->usual_time >= SLOW ? KLUSTER_FOR_SURPRISE
																 : KLUSTER_FOR_NEWCOMER,
								  now);
	return (experience->usual_time >= SLOW || is_due) && kluster_is_allowed(KLUSTER_FOR_ROUTINE, now);
}

void
kluster_watch_shards(const KlusterRun *run, TimestampTz now)
{
	kluster_begin_session_rows(wants_sample(&run->experience, now), run->is_fetch);
}

static bool
is_surprise(const KlusterRun *run, TimestampTz now)
{
	const KlusterExperience *experience = &run->experience;
	uint64 time = run->sums.time;
	bool is_unusual = time >= experience->usual_time * SURPRISE;

	if (time >= VERY_SLOW)
		return is_unusual || !reads_few_rows(experience);
	return time >= SLOW &&
		   (experience->samples == 0 || (is_unusual && (time >= LONG || is_promising(now)))) &&
		   kluster_is_allowed(KLUSTER_FOR_SURPRISE, now);
}

bool
kluster_add_rows_read(KlusterRun *run, MemoryContext finished, TimestampTz now)
{
	KlusterExperience *experience = &run->experience;
	/* A fraction must not be lost each time. */
	static double remainder = 0;
	double expected = experience->samples > 0 ? experience->usual_rows + remainder : run->sums.rows;
	KlusterRowsRead read = kluster_end_session_rows(is_surprise(run, now), (uint64) expected, finished);

	remainder = expected - (uint64) expected;
	run->sums.rows_read += read.rows;
	run->sums.estimates |= !read.is_exact;
	run->is_sample = read.is_sample && !run->sums.estimates;
	if (read.questions > 0 && experience->samples >= FIRST_SAMPLES && read.rows < FEW_ROWS)
		vain_until = Max(vain_until, now) + VAIN_PAUSE;
	kluster_spend_allowance(read.questions, now);
	return read.questions > 0;
}

bool
kluster_wants_example(const KlusterRun *run, TimestampTz now)
{
	const KlusterExperience *experience = &run->experience;
	bool has_none = now - experience->example_at > KLUSTER_EXAMPLE_LIFE;

	if (run->example != NULL || run->identity.form.has_secret || IsInParallelMode() ||
		(!has_none && run->sums.time < experience->example_time * 3 / 2))
		return false;
	return run->sums.time >= VERY_SLOW || kluster_is_allowed(run->sums.time >= SLOW ? KLUSTER_FOR_SURPRISE
															 : has_none				? KLUSTER_FOR_NEWCOMER
																					: KLUSTER_FOR_ROUTINE,
															 now);
}

void
kluster_clear_run(KlusterRun *run)
{
	if (run->example != NULL)
		pfree(run->example);
	memset(run, 0, offsetof(KlusterRun, identity));
}

static void
record(KlusterRun *run, const char *error)
{
	KlusterEntry entry = {run->sums, run->is_sample, false, error};

	entry.sums.calls = 1;
	entry.sums.shortest = entry.sums.longest = entry.sums.time;
	entry.sums.first_at = entry.sums.last_at;
	if (run->example != NULL)
	{
		run->example->id = run->identity.id;
		run->example->time = run->sums.time;
		run->example->at = run->sums.last_at;
		entry.has_example = kluster_hand_in_example(run->example);
	}
	kluster_enter_call(&run->identity, &entry);
	kluster_add_to_totals(&entry.sums);
	kluster_clear_run(run);
}

void
kluster_record_run(KlusterRun *run)
{
	record(run, NULL);
}

/* The value may be a parameter, which the text does not show. The other two classes quote names, such as a column "password". */
static bool
quotes_password(const ErrorData *error, const char *message)
{
	return error != NULL &&
		   ERRCODE_TO_CATEGORY(error->sqlerrcode) != ERRCODE_SYNTAX_ERROR_OR_ACCESS_RULE_VIOLATION &&
		   ERRCODE_TO_CATEGORY(error->sqlerrcode) != ERRCODE_INTEGRITY_CONSTRAINT_VIOLATION &&
		   kluster_mentions_password(message, strlen(message));
}

void
kluster_record_failure(KlusterRun *run, const ErrorData *error)
{
	char text[KLUSTER_ERROR_ROOM];
	const char *message = error != NULL && error->message != NULL ? error->message : "";

	/* Messages quote values and tokens. */
	if (run->identity.form.has_secret || quotes_password(error, message))
		message = "the message is not kept, because the statement may contain a password";
	if (error != NULL)
		snprintf(text, sizeof(text), "%s: %.*s", unpack_sql_state(error->sqlerrcode),
				 pg_mbcliplen(message, strlen(message), sizeof(text) - sizeof("XX000: ")), message);
	run->sums.errors = 1;
	run->sums.rows = 0;
	run->sums.estimates |= kluster_abandon_session_rows(run->sums.time >= SLOW);
	record(run, error != NULL ? text : NULL);
}
