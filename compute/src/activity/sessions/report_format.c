/*
 * report_format.c: a report as bytes.
 *
 * Each process is a record that begins with its length. A later version may add fields at the end, which earlier ones skip.
 */
#include "postgres.h"

#include "libpq/pqformat.h"

#include "activity/sessions/report.h"

/* The same functions write and read, so both have the same order of fields. */
typedef struct Passage
{
	StringInfo bytes;
	bool writes;
} Passage;

static void
pass_number(Passage *passage, int64 *number)
{
	if (passage->writes)
		pq_sendint64(passage->bytes, *number);
	else
		*number = pq_getmsgint64(passage->bytes);
}

static void
pass_text(Passage *passage, char **text)
{
	int64 length = *text == NULL ? -1 : (int64) strlen(*text);

	pass_number(passage, &length);
	if (length >= 0 && passage->writes)
		appendBinaryStringInfo(passage->bytes, *text, (int) length);
	else if (length >= 0)
		*text = pnstrdup(pq_getmsgbytes(passage->bytes, (int) length), length);
}

static void
pass_pids(Passage *passage, List **pids)
{
	int64 count = list_length(*pids);

	pass_number(passage, &count);
	for (int i = 0; i < count; i++)
	{
		int64 pid = passage->writes ? list_nth_int(*pids, i) : 0;

		pass_number(passage, &pid);
		if (!passage->writes)
			*pids = lappend_int(*pids, (int) pid);
	}
}

static void
pass_process(Passage *passage, KlusterProcess *process)
{
	int64 *numbers[] = {&process->pid,			 &process->mark,
						&process->owner_node,	 &process->owner_pid,
						&process->note,			 &process->note_number,
						&process->note_since,	 &process->wait_start,
						&process->backend_start, &process->transaction_start,
						&process->query_start,	 &process->has_definitions_lock};
	char **texts[] = {&process->transaction, &process->note_text, &process->waits_for, &process->wait_object,
					  &process->worker,		 &process->database,  &process->role,	   &process->application,
					  &process->client,		 &process->state,	  &process->query};

	for (size_t i = 0; i < lengthof(numbers); i++)
		pass_number(passage, numbers[i]);
	for (size_t i = 0; i < lengthof(texts); i++)
		pass_text(passage, texts[i]);
	pass_pids(passage, &process->blockers);
}

StringInfo
kluster_write_report(KlusterReport *report)
{
	Passage whole = {makeStringInfo(), true};
	Passage record = {makeStringInfo(), true};
	ListCell *cell;

	pass_text(&whole, &report->name);
	foreach(cell, report->processes)
	{
		resetStringInfo(record.bytes);
		pass_process(&record, lfirst(cell));
		pq_sendint32(whole.bytes, record.bytes->len);
		appendBinaryStringInfo(whole.bytes, record.bytes->data, record.bytes->len);
	}
	return whole.bytes;
}

KlusterReport *
kluster_read_report(StringInfo text)
{
	KlusterReport *report = palloc0(sizeof(KlusterReport));
	Passage whole = {text, false};

	pass_text(&whole, &report->name);
	while (text->cursor < text->len)
	{
		int length = (int) pq_getmsgint(text, sizeof(int32));
		StringInfoData bytes = {.data = unconstify(char *, pq_getmsgbytes(text, length)), .len = length};
		Passage record = {&bytes, false};

		report->processes = lappend(report->processes, palloc0(sizeof(KlusterProcess)));
		pass_process(&record, llast(report->processes));
	}
	return report;
}
