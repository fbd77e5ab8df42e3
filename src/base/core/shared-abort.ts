/**
 * An abort controller for a signal with many listeners, such as the steps of a job. Node.js would warn about
 * a leak from the eleventh listener on, but here each listener is removed after its work. Browsers do not
 * warn and have no modules of Node.js.
 */
export function sharedAbort(): AbortController {
  const controller = new AbortController();
  if (typeof process !== 'undefined')
    process.getBuiltinModule('node:events').setMaxListeners(0, controller.signal);
  return controller;
}
