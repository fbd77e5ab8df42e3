/** One thing that setup has installed on this machine. */
export interface Removable {
  /** For the list that `kluster uninstall` prints. */
  readonly text: string;
  readonly remove: () => Promise<void>;
}
