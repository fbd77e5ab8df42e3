/*
 * hooks.h: the order of events.
 */
#ifndef KLUSTER_HOOKS_H
#define KLUSTER_HOOKS_H

/* Installs the hooks and the transaction callbacks; called once when the module is loaded. */
extern void kluster_install_hooks(void);

#endif
