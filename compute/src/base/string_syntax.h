/*
 * string_syntax.h: a statement may have been parsed with another standard_conforming_strings than the present one.
 */
#ifndef KLUSTER_STRING_SYNTAX_H
#define KLUSTER_STRING_SYNTAX_H

#include "postgres.h"

/* Has this session had the other value too? It knows only those at its calls, so call it whenever a statement was parsed. */
extern bool kluster_had_other_string_syntax(void);

#endif
