import Type from 'typebox';
import type { AlarmMessage } from '../../catalog/history/alarm-targets.ts';
import type { AlarmAddress } from '../../../base/core/alarm-address.ts';
import { violationsError, type KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { defineImmediateJob } from '../../jobs/immediate.ts';
import type { Services } from '../../jobs/services.ts';
import { setAlarmTargetParas, targetName, type SetAlarmTargetParas } from './parameters.ts';
import { newWebhookSecret } from './send-webhook.ts';
import { sendAlarm, shownAddress } from './send.ts';

const refused = (field: keyof SetAlarmTargetParas, rule: string): KlusterError =>
  violationsError([{ field: `paras.${field}`, value: '', rule, code: 70_005 }]);

/** @throws KlusterError invalid_parameters */
function addressOf(paras: SetAlarmTargetParas): AlarmAddress {
  const { webhook, webhook_secret: secret, mail_server: server, mail_from: from, mail_to: to } = paras;
  if ((webhook === undefined) === (server === undefined))
    throw refused('webhook', 'must be given, or mail_server, but not both');
  if (webhook !== undefined) {
    if (!URL.canParse(webhook)) throw refused('webhook', 'must be a URL');
    return { kind: 'webhook', url: webhook, secret: secret ?? newWebhookSecret() };
  }
  if (server === undefined || !URL.canParse(server)) throw refused('mail_server', 'must be a URL');
  // Otherwise the account would be taken for the server.
  if (/[#?].*@/.test(server))
    throw refused('mail_server', 'must have %23 for # and %3F for ? in its account');
  if (from === undefined) throw refused('mail_from', 'must be given with mail_server');
  if (to === undefined) throw refused('mail_to', 'must be given with mail_server');
  return { kind: 'mail', server, from, to: to.split(',') };
}

const trial = (name: string): AlarmMessage => ({
  id: 0,
  event: 'closed',
  type: 'test',
  level: 'WARNING',
  clusterId: null,
  at: new Date(),
  info: { message: `alarms of Kluster are sent here from now on (${name})` },
});

/** Sends a message first, so a wrong address is refused and changes nothing. */
export const setAlarmTarget = defineImmediateJob<Services>()({
  jobType: 'set_alarm_target',
  aliases: [],
  touches: 'installation',
  summary: 'Send messages about alarms to a webhook or by mail',
  paras: setAlarmTargetParas,
  example: { name: 'on-call', webhook: 'https://chat.example.com/hooks/x1' },
  changes: true,
  async answer({ catalog }, paras, signal) {
    const address = addressOf(paras);
    const { name, level = 'ERROR' } = paras;
    const missed = await sendAlarm(address, trial(name), signal);
    if (missed !== null) throw missed;
    await catalog.database.write((sql) => catalog.alarmTargets.put(sql, { name, level, address }), signal);
    const isNew = address.kind === 'webhook' && paras.webhook_secret === undefined;
    return isNew ? { webhook_secret: address.secret } : {};
  },
});

export const listAlarmTargets = defineImmediateJob<Services>()({
  jobType: 'list_alarm_targets',
  aliases: [],
  touches: 'installation',
  summary: 'List where messages about alarms are sent, and whether they arrive',
  paras: Type.Object({}),
  example: {},
  changes: false,
  async answer({ catalog }, _paras, signal) {
    const targets = await catalog.database.read((sql) => catalog.alarmTargets.list(sql), signal);
    return {
      targets: targets.map(({ name, level, address, waiting, error }) => ({
        name,
        type: address.kind,
        address: shownAddress(address),
        level,
        waiting: String(waiting),
        error: error ?? '',
      })),
    };
  },
});

/** Messages that wait for the target are deleted too. */
export const deleteAlarmTarget = defineImmediateJob<Services>()({
  jobType: 'delete_alarm_target',
  aliases: [],
  touches: 'installation',
  summary: 'Send no more messages about alarms to a target',
  paras: Type.Object({ name: targetName }),
  example: { name: 'on-call' },
  changes: true,
  async answer({ catalog }, { name }, signal) {
    if (await catalog.database.write((sql) => catalog.alarmTargets.remove(sql, name), signal)) return {};
    const rule = 'must be one of those that list_alarm_targets shows';
    throw violationsError([{ field: 'paras.name', value: name, rule, code: 70_005 }]);
  },
});
