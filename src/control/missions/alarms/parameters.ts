import Type from 'typebox';
import { alarmLevels } from '../../../base/core/alarm-address.ts';
import { choice, text } from '../../../base/core/parameters/fields.ts';

const codes = { invalid: 70_005 };

export const targetName = text({
  description: 'Name of the target.',
  maxLength: 64,
  codes,
  example: 'on-call',
});

export const setAlarmTargetParas = Type.Object({
  name: targetName,
  level: Type.Optional(
    choice(alarmLevels, {
      description: 'The least serious level that is sent. Default: ERROR.',
      codes,
      example: 'ERROR',
    }),
  ),
  webhook: Type.Optional(
    text({
      description: 'URL that receives the messages with POST. Either this or `mail_server`.',
      maxLength: 2000,
      pattern: '^https?://[^\\s/]+\\S*$',
      patternRule: 'must be a URL with http or https',
      codes,
      secret: true,
      example: 'https://chat.example.com/hooks/x1',
    }),
  ),
  webhook_secret: Type.Optional(
    text({
      description:
        'Key that signs the messages: `whsec_` and base64. Default: a random one, which the reply shows.',
      maxLength: 200,
      pattern: '^whsec_[A-Za-z0-9+/]{32,}={0,2}$',
      patternRule: 'must be whsec_ and at least 24 bytes in base64',
      codes,
      secret: true,
    }),
  ),
  mail_server: Type.Optional(
    text({
      description: 'Mail server, with the account if it needs one: smtps://user:password@mail.example.com.',
      maxLength: 1000,
      pattern: '^smtps?://[^\\s/]+/?$',
      patternRule: 'must begin with smtp:// or smtps://, without a path',
      codes,
      secret: true,
    }),
  ),
  mail_from: Type.Optional(
    text({
      description: 'Address of the sender. Required with `mail_server`.',
      maxLength: 320,
      pattern: '^[^\\s@<>,;:]+@[^\\s@<>,]+$',
      patternRule: 'must be a mail address',
      codes,
      example: 'kluster@example.com',
    }),
  ),
  mail_to: Type.Optional(
    text({
      description: 'Addresses of the receivers, separated by commas. Required with `mail_server`.',
      maxLength: 4000,
      pattern: '^[^\\s@<>,;:]+@[^\\s@<>,]+(,[^\\s@<>,;:]+@[^\\s@<>,]+)*$',
      patternRule: 'must be mail addresses, separated by commas',
      codes,
      example: 'dba@example.com,ops@example.com',
    }),
  ),
});
export type SetAlarmTargetParas = Type.Static<typeof setAlarmTargetParas>;
