import { domainToASCII } from 'node:url';

/** Host names as clients send them, and as certificates have them. An international one that is no host name is left out. */
export const asciiNames = (names: readonly string[]): readonly string[] =>
  names.map((name) => (/\P{ASCII}/u.test(name) ? domainToASCII(name) : name)).filter((name) => name !== '');
