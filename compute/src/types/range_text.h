/*
 * range_text.h: reads stored ranges of domains.
 *
 * The input function of a range runs the checks of the domain. PostgreSQL does that only for new values: a stored one must
 * stay readable when a check is added as NOT VALID, or depends on other rows.
 */
#ifndef KLUSTER_RANGE_TEXT_H
#define KLUSTER_RANGE_TEXT_H

/* `type`: a range or multirange. `text`: as its output function has written it. */
extern Datum kluster_read_range(Oid type, const char *text);

#endif
