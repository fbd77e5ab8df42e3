import { useEffect, useState } from 'react';
import { useSettings } from '../data/settings.tsx';
import type { Words } from '../words/en.ts';

function useTimeText(): (iso: string, options?: { readonly precise?: boolean }) => string {
  const { language, zone } = useSettings();
  return (iso, { precise = false } = {}) =>
    new Intl.DateTimeFormat(language === 'zh' ? 'zh-CN' : 'en-GB', {
      dateStyle: undefined,
      year: 'numeric',
      month: 'short',
      day: '2-digit',
      hour: '2-digit',
      minute: '2-digit',
      second: '2-digit',
      hourCycle: 'h23',
      // An offset can be pasted into a request; an abbreviation such as BST is ambiguous.
      timeZoneName: zone === 'utc' ? 'short' : 'shortOffset',
      ...(precise && { fractionalSecondDigits: 3 }),
      ...(zone === 'utc' && { timeZone: 'UTC' }),
    }).format(new Date(iso));
}

/** A time in the reader's zone or in UTC, always with the name of the zone. */
export function Time({ at, precise = false }: { readonly at: string; readonly precise?: boolean }) {
  const text = useTimeText();
  return (
    <time dateTime={at} className="time">
      {text(at, { precise })}
    </time>
  );
}

export function durationText(milliseconds: number, words: Words): string {
  const seconds = milliseconds / 1000;
  if (seconds < 10) return words.common.seconds(seconds.toFixed(1));
  if (seconds < 90) return words.common.seconds(String(Math.round(seconds)));
  if (seconds < 5400) return words.common.minutes(String(Math.round(seconds / 60)));
  return words.common.hours((seconds / 3600).toFixed(1));
}

/** The current time, updated every `intervalMs` while `isRunning`. */
export function useNow(isRunning: boolean, intervalMs = 200): number {
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    if (!isRunning) return undefined;
    const timer = setInterval(() => setNow(Date.now()), intervalMs);
    return () => clearInterval(timer);
  }, [isRunning, intervalMs]);
  return now;
}
