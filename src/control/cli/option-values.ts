import { InvalidArgumentError } from 'commander';
import { parseAddress } from '../../base/core/parameters/address.ts';
import { parseQuantity, unitExamples } from '../../base/core/parameters/quantity.ts';

/** Parsers for the options of commands that are no job types. */

const positive = /^[1-9]\d{0,14}$/;

export function positiveNumber(text: string): number {
  if (!positive.test(text)) throw new InvalidArgumentError('It must be a positive whole number.');
  return Number(text);
}

export function positiveDays(text: string): number {
  const days = String(parseQuantity(text, 'days') ?? text);
  if (positive.test(days)) return Number(days);
  throw new InvalidArgumentError(`It must be a positive whole number of days; ${unitExamples('days')}.`);
}

export function hostWithoutPort(text: string): string {
  const address = parseAddress(text);
  if (address !== undefined && address.port === undefined) return address.hostaddr;
  throw new InvalidArgumentError('It must be an IP address or a host name, without a port.');
}
