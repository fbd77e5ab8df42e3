import { ManagerClient } from '../../../src/base/client/index.ts';

/** The manager that delivered this page. */
export const client = new ManagerClient({ url: window.location.origin });
