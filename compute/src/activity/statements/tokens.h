/*
 * tokens.h: splits SQL into tokens. Unlike PostgreSQL's scanner it allocates nothing and raises no error, so it also works
 * while an error is reported.
 */
#ifndef KLUSTER_TOKENS_H
#define KLUSTER_TOKENS_H

#include "postgres.h"

typedef enum KlusterTokenKind
{
	KLUSTER_TOKEN_END,
	KLUSTER_TOKEN_WORD,
	KLUSTER_TOKEN_NAME,	  /* in double quotes */
	KLUSTER_TOKEN_NUMBER, /* or a parameter */
	KLUSTER_TOKEN_STRING, /* or anything whose closing quote is missing */
	KLUSTER_TOKEN_SIGN	  /* one character */
} KlusterTokenKind;

typedef struct KlusterToken
{
	KlusterTokenKind kind;
	bool follows_space; /* or a comment */
	const char *start;
	int length;
} KlusterToken;

/* The first token from `at` on. The next one begins at its end. */
extern KlusterToken kluster_token_at(const char *at, const char *end);

/* The length of the $tag$ at `at`; 0: there is none. */
extern int kluster_dollar_tag(const char *at, const char *end);

/* May the strings of a statement have ended elsewhere when it was parsed? Call it for every statement. */
extern bool kluster_may_read_otherwise(const char *text, int location, int length);

#endif
