import { sortedJson, type JsonObject } from '../../../base/core/json.ts';
import type { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { valuesMember } from '../../../base/core/user-values.ts';

/**
 * Replies are one line of JSON with the keys in alphabetical order, because shell clients cut out fields by
 * position. The strings are built by hand, because order and number of keys are part of the API.
 */
export type ReplyStatus = 'ongoing' | 'done' | 'failed';

export interface Reply {
  readonly attachment: JsonObject | null;
  /** Decimal digits; "0" means no error. */
  readonly errorCode: string;
  readonly errorInfo: string;
  /** What `errorInfo` hides. `addUserValues` removes their key before the reply is sent. */
  readonly userValues?: readonly string[] | undefined;
  readonly jobId: string;
  readonly jobType: string;
  readonly status: ReplyStatus;
}

/** For a job that was accepted: exactly six keys. */
export function acceptReply(jobId: string): string {
  return `{"attachment":null,"error_code":"0","error_info":"","job_id":"${jobId}","status":"accept","version":"1.0"}\n`;
}

/** For all other replies: exactly seven keys. */
export function fullReply(reply: Reply): string {
  const { userValues = [] } = reply;
  const values = userValues.length === 0 ? '' : `"${valuesMember}":${JSON.stringify(userValues)},`;
  return (
    `{"attachment":${sortedJson(reply.attachment)},"error_code":${JSON.stringify(reply.errorCode)},` +
    `"error_info":${JSON.stringify(reply.errorInfo)},"job_id":${JSON.stringify(reply.jobId)},` +
    `"job_type":${JSON.stringify(reply.jobType)},"status":"${reply.status}",${values}"version":"1.0"}\n`
  );
}

/** Consoles show error_info unchanged, so it includes the hint. */
export function errorInfo(message: string, hint: string): string {
  if (hint === '') return message;
  return /[.!?]$/.test(message) ? `${message} ${hint}` : `${message}. ${hint}`;
}

export interface ReplyContext {
  readonly jobId: string;
  readonly jobType: string;
}

export function failedReply(error: KlusterError, context: ReplyContext): string {
  return fullReply({
    attachment: null,
    errorCode: String(error.code),
    errorInfo: errorInfo(error.message, error.hint),
    userValues: error.userValues,
    ...context,
    status: 'failed',
  });
}
