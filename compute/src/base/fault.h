/*
 * fault.h: fault points at which a test can kill or pause this backend.
 *
 * `SET kluster.fault_point = 'after_decision'` kills the backend at this point like kill -9.
 * 'after_decision:pause' lets it wait there for a while, so that the test can kill something else.
 * 'after_decision:assertion' lets an assertion fail there. Only superusers can set it.
 */
#ifndef KLUSTER_FAULT_H
#define KLUSTER_FAULT_H

extern char *kluster_fault_point;

extern void kluster_fault(const char *place);

#endif
