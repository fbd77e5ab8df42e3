/*
 * query_tree.c: the text of a tsquery. PostgreSQL writes a & (b & c) without brackets, and would read it as another value.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "tsearch/ts_type.h"

#include "types/value.h"

static void
append_operand(StringInfo out, TSQuery query, const QueryOperand *operand)
{
	appendStringInfoChar(out, '\'');
	for (const char *at = GETOPERAND(query) + operand->distance; *at != '\0'; at++)
	{
		if (*at == '\'' || *at == '\\')
			appendStringInfoChar(out, *at);
		appendStringInfoChar(out, *at);
	}
	appendStringInfoString(out, operand->prefix ? "':*" : operand->weight != 0 ? "':" : "'");
	for (int bit = 0; bit < 4; bit++)
		if ((operand->weight >> bit) & 1)
			appendStringInfoChar(out, "DCBA"[bit]);
}

static void
append_item(StringInfo out, TSQuery query, const QueryItem *item)
{
	const QueryOperator *operation = &item->qoperator;

	check_stack_depth();
	if (item->type == QI_VAL)
	{
		append_operand(out, query, &item->qoperand);
		return;
	}
	appendStringInfoString(out, "( ");
	if (operation->oper != OP_NOT)
		append_item(out, query, item + operation->left);
	if (operation->oper == OP_PHRASE)
		appendStringInfo(out, " <%d> ", operation->distance);
	else
		appendStringInfoString(out, operation->oper == OP_NOT	? "!"
									: operation->oper == OP_AND ? " & "
																: " | ");
	append_item(out, query, item + 1);
	appendStringInfoString(out, " )");
}

char *
kluster_query_tree_text(KlusterCodec *codec, Datum value)
{
	TSQuery query = DatumGetTSQuery(value);
	const QueryItem *items = GETQUERY(query);
	StringInfoData out;

	for (int i = 0; i + 1 < query->size; i++)
		if (items[i].type == QI_OPR && items[i + 1].type == QI_OPR &&
			items[i].qoperator.oper == items[i + 1].qoperator.oper &&
			(items[i].qoperator.oper == OP_AND || items[i].qoperator.oper == OP_OR))
		{
			initStringInfo(&out);
			append_item(&out, query, items);
			return out.data;
		}
	return OutputFunctionCall(&codec->output, value);
}
