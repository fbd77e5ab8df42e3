import type { AlarmMessage } from '../../catalog/history/alarm-targets.ts';
import { printable } from '../../../base/core/printable.ts';

const textIn = (message: AlarmMessage, key: string): string => {
  const value = message.info[key];
  return typeof value === 'string' || typeof value === 'number' ? printable(String(value)) : '';
};

/** One line for people, such as `ERROR storage_node_exception 10.0.0.1:57001: the node is inactive`. */
export function alarmText(message: AlarmMessage): string {
  const { event, level, type, clusterId } = message;
  const [ip, port, reason] = [textIn(message, 'ip'), textIn(message, 'port'), textIn(message, 'message')];
  const where = [
    ip && (port === '' ? ip : `${ip}:${port}`),
    clusterId !== null && `cluster ${String(clusterId)}`,
  ]
    .filter((part) => typeof part === 'string' && part !== '')
    .join(' of ');
  const head = event === 'closed' ? 'OK' : level;
  return `${[head, type, where].filter((part) => part !== '').join(' ')}${reason === '' ? '' : `: ${reason}`}`;
}
