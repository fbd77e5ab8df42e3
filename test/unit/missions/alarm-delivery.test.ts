import { describe, expect, onTestFinished, test } from 'vitest';
import type { AlarmMessage } from '../../../src/control/catalog/history/alarm-targets.ts';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import type { Json } from '../../../src/base/core/json.ts';
import { parseParameters } from '../../../src/base/core/parameters/parse.ts';
import { answerImmediately } from '../../../src/control/http/immediate.ts';
import { shownParas } from '../../../src/control/jobs/secrets.ts';
import type { Services } from '../../../src/control/jobs/services.ts';
import { problemOfJob } from '../../../src/control/manager/alarms/problems.ts';
import { alarmText } from '../../../src/control/missions/alarms/alarm-text.ts';
import { sendMail } from '../../../src/control/missions/alarms/send-mail.ts';
import { newWebhookSecret } from '../../../src/control/missions/alarms/send-webhook.ts';
import { sendAlarm } from '../../../src/control/missions/alarms/send.ts';
import { setAlarmTarget } from '../../../src/control/missions/alarms/targets.ts';
import { setClusterVariableParas } from '../../../src/control/missions/set-cluster-variable/parameters.ts';
import { startMailServer } from '../../support/fakes/mail-server.ts';
import { startWebhookReceiver } from '../../support/fakes/webhook-receiver.ts';

const secret = 'Xq7Lm2Vb9';
const from = 'kluster@example.com';
const to = 'dba@example.com';
const signal = (): AbortSignal => AbortSignal.timeout(20_000);

async function started<Server extends { stop(): Promise<void> }>(start: () => Promise<Server>) {
  const server = await start();
  onTestFinished(() => server.stop());
  return server;
}

const alarm = (message: string): AlarmMessage => ({
  id: 1,
  event: 'opened',
  type: 'add_nodes',
  level: 'ERROR',
  clusterId: 1,
  at: new Date(),
  info: { message },
});

/** The error of set_alarm_target; null if it accepts the target. Nothing is stored. */
function refusal(paras: Json): Promise<unknown> {
  const services = { catalog: { database: { write: () => Promise.resolve() } } } as unknown as Services;
  return answerImmediately(setAlarmTarget, { services, paras, gone: signal() }).then(
    () => null,
    (error: unknown) => error,
  );
}

async function posted(message: AlarmMessage): Promise<string> {
  const { url, received } = await started(startWebhookReceiver);
  await sendAlarm({ kind: 'webhook', url, secret: newWebhookSecret() }, message, signal());
  return received[0]?.body ?? '';
}

async function mailed(message: AlarmMessage): Promise<string> {
  const { url, said } = await started(startMailServer);
  await sendAlarm({ kind: 'mail', server: url, from, to: [to] }, message, signal());
  return said.join('');
}

describe('the secrets of a target', () => {
  test.each([
    ['password', `ann:${secret}`, ''],
    ['path', 'ann', `/${secret}`],
  ])('no error has the %s of a webhook with an account', async (_, account, path) => {
    const { url } = await started(startWebhookReceiver);
    const webhook = url.replace('//', `//${account}@`) + path;
    expect(errorText(await refusal({ name: 'chat', webhook }))).not.toContain(secret);
  });

  test.each([302, 403])('the error for the answer %i has no path', async (status) => {
    const receiver = await started(startWebhookReceiver);
    receiver.status = status;
    const error = await refusal({ name: 'chat', webhook: `${receiver.url}/${secret}` });
    expect(error).toMatchObject({ kind: 'alarm_not_sent' });
    expect(errorText(error)).not.toContain(secret);
  });

  test.each([
    ['webhook_url', `https://chat.example.com/hooks/${secret}`],
    ['mailserver', `smtps://ann@example.com:${secret}@mail.example.com`],
  ])('the value of the misspelt parameter %s is not recorded', (name, value) => {
    expect(JSON.stringify(shownParas(setAlarmTarget.paras, { [name]: value }))).not.toContain(secret);
  });

  test.each<[string, Json]>([
    ['malformed JSON', `{"webhook":"https://example.com/${secret}",}`],
    ['a list', [{ webhook: `https://example.com/${secret}` }]],
  ])('parameters that are %s are not repeated', (_, paras) => {
    const parsed = parseParameters(setAlarmTarget.paras, paras);
    expect(parsed.ok).toBe(false);
    expect(JSON.stringify(parsed)).not.toContain(secret);
  });

  const byMail = (server: string) =>
    refusal({ name: 'mail', mail_server: server, mail_from: from, mail_to: to });

  test('a mail server without TLS gets no password', async () => {
    const { url, said } = await started(startMailServer);
    const error = await byMail(url.replace('//', `//ann:${secret}@`));
    expect(error).toMatchObject({ kind: 'alarm_not_sent' });
    expect(errorText(error)).not.toContain(secret);
    expect(said.join('')).not.toContain('AUTH');
  });

  test('a percent sign in a mail password is no internal error', async () => {
    const { url } = await started(startMailServer);
    expect(await byMail(url.replace('//', '//ann:50%off@'))).toMatchObject({
      kind: expect.stringMatching(/^(invalid_parameters|alarm_not_sent)$/) as string,
    });
  });

  test.each(['#', '?'])('an account with %s in its password is not taken for the server', async (sign) => {
    const [meant, other] = [await started(startMailServer), await started(startMailServer)];
    // The user is the host of the other server, and the password begins with its port.
    await byMail(`${other.url}${sign}rest@${new URL(meant.url).host}`);
    expect(other.said).toEqual([]);
  });

  test.each([`"${to}"`, `"${to}`, `${to}"`, `${to}(ops`])('%s is a sender and a receiver', async (given) => {
    const { url, said } = await started(startMailServer);
    await sendMail(
      { kind: 'mail', server: url, from: given, to: [given] },
      alarm('a'),
      new AbortController().signal,
    );
    expect(said.join('')).toContain(`MAIL FROM:<${to}>`);
    expect(said.join('')).toContain(`RCPT TO:<${to}>`);
  });

  test.each(['ops;dba@example.com', 'ops:dba@example.com'])(
    'mail for %s goes to nobody else',
    async (given) => {
      const { url, said } = await started(startMailServer);
      await refusal({ name: 'mail', mail_server: url, mail_from: from, mail_to: given });
      expect(said.join('')).not.toContain(`RCPT TO:<${to}>`);
    },
  );
});

describe('a target with several receivers', () => {
  async function refusalWith(second: string): Promise<unknown> {
    const { url } = await started(startMailServer);
    return refusal({ name: 'mail', mail_server: url, mail_from: from, mail_to: `${to},${second}` });
  }

  test.each([
    ['unknown@example.com', ': 550 no such user'],
    ['(ops@example.com', ' is no mail address'],
    ['o"ps@example.com', ' is no mail address'],
    ['ops@example.com)', ' is no mail address'],
    ['ops@example.com;night', ' is no mail address'],
  ])('is refused if %s does not get the test message', async (second, reason) => {
    const error = await refusalWith(second);
    expect(error).toMatchObject({ kind: 'alarm_not_sent' });
    expect(errorText(error)).toContain(second + reason);
    expect(errorText(error)).not.toContain(to);
  });

  test.each([
    to,
    'Ops@Example.COM',
    'ops@bücher.example',
    '"ops@example.com"',
    'ops@example.com(night',
    'ops@example.com;',
  ])('is accepted with %s', async (second) => {
    expect(await refusalWith(second)).toBeNull();
  });
});

describe('the text of an alarm', () => {
  test.each(['no table a\nOK machine_offline', 'no table \u001B[2Ja', 'no table \u202Ea'])(
    'is one line without control characters (%#)',
    (message) => {
      expect(alarmText(alarm(message))).not.toMatch(/[\p{Cc}\p{Bidi_Control}]/u);
    },
  );

  test.each(['<!channel>', '<https://example.com|repair>'])(
    'does not give %s to a chat as markup',
    async (name) => {
      const { text } = JSON.parse(await posted(alarm(`no table ${name}`))) as { text: string };
      expect(text).not.toContain(name);
    },
  );

  test('adds no header to a mail, and does not end it', async () => {
    const said = await mailed(alarm('a\r\nBcc: eve@example.com\r\n.\r\nb'));
    expect(said.split('\r\n\r\n')[0]).not.toMatch(/^Bcc:/m);
    expect(said.match(/\r\n\.\r\n/g)).toHaveLength(1);
  });

  test('has no secret value of a variable that a job has failed to set', async () => {
    const paras = shownParas(setClusterVariableParas, {
      cluster_id: 1,
      machine_type: 'storage',
      variable: 'authentication_ldap_simple_bind_root_pwd',
      value: secret,
    });
    const error = 'the server has no global variable of this name';
    const { info } = problemOfJob({ id: 1, jobType: 'set_cluster_variable', clusterId: 1, paras, error });
    expect(await posted({ ...alarm(error), info })).not.toContain(secret);
  });
});
