/* merge_words.h: tells the target of a MERGE from other names, by the text of the statement. */
#ifndef KLUSTER_MERGE_WORDS_H
#define KLUSTER_MERGE_WORDS_H

#include "postgres.h"

/* `location`: where the parser has found the name of a table, or -1. `text` may be NULL. */
extern bool kluster_follows_merge_into(const char *text, int location);

#endif
