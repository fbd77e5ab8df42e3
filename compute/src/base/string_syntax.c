/*
 * string_syntax.c: remembers the values of standard_conforming_strings.
 */
#include "postgres.h"

#include "parser/parser.h"

#include "base/string_syntax.h"

bool
kluster_had_other_string_syntax(void)
{
	static bool has_been[2];

	has_been[standard_conforming_strings] = true;
	return has_been[!standard_conforming_strings];
}
