import Type from 'typebox';

/** Address of a target for messages about alarms. */
export const alarmAddress = Type.Union([
  Type.Object({
    kind: Type.Literal('webhook'),
    url: Type.String(),
    /** Signs the messages: `whsec_` and base64. */
    secret: Type.String(),
  }),
  Type.Object({
    kind: Type.Literal('mail'),
    /** smtp:// or smtps://, with the account. */
    server: Type.String(),
    from: Type.String(),
    to: Type.Array(Type.String()),
  }),
]);
export type AlarmAddress = Type.Static<typeof alarmAddress>;

/** In order: the most serious one first. */
export const alarmLevels = ['FATAL', 'ERROR', 'WARNING'] as const;
export type AlarmLevel = (typeof alarmLevels)[number];
