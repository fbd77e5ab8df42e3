import {
  createContext,
  startTransition,
  use,
  useContext,
  useEffect,
  useMemo,
  useState,
  type ReactNode,
} from 'react';
import { en, type Words } from '../words/en.ts';

/** Each in its own words. */
export const languages = { en: 'English', zh: '中文' } as const;
export type Language = keyof typeof languages;
export type Theme = 'system' | 'light' | 'dark';
export type Zone = 'local' | 'utc';

export interface Settings {
  readonly language: Language;
  readonly theme: Theme;
  readonly zone: Zone;
}

interface SettingsContext extends Settings {
  readonly words: Words;
  readonly change: (changes: Partial<Settings>) => void;
}

const storageKey = 'kluster.settings';

const ofBrowser = (): Settings => ({
  language: navigator.language.toLowerCase().startsWith('zh') ? 'zh' : 'en',
  theme: 'system',
  zone: 'local',
});

function stored(): Settings {
  const own = ofBrowser();
  try {
    const found: unknown = JSON.parse(localStorage.getItem(storageKey) ?? '{}');
    return typeof found === 'object' ? { ...own, ...found } : own;
  } catch {
    // The stored value is invalid, or the browser stores nothing.
    return own;
  }
}

let chinese: Promise<Words> | undefined;
/** Loaded only for its readers, because it is a tenth of the first page. */
const loadChinese = (): Promise<Words> => (chinese ??= import('../words/zh.ts').then(({ zh }) => zh));

const Context = createContext<SettingsContext | null>(null);

export function SettingsProvider({ children }: { readonly children: ReactNode }) {
  const [settings, setSettings] = useState(stored);
  const words = settings.language === 'zh' ? use(loadChinese()) : en;
  useEffect(() => {
    document.documentElement.lang = settings.language;
    document.documentElement.dataset['theme'] = settings.theme;
    localStorage.setItem(storageKey, JSON.stringify(settings));
  }, [settings]);
  const value = useMemo<SettingsContext>(
    () => ({
      ...settings,
      words,
      change: (changes) => startTransition(() => setSettings((before) => ({ ...before, ...changes }))),
    }),
    [settings, words],
  );
  return <Context value={value}>{children}</Context>;
}

export function useSettings(): SettingsContext {
  const settings = useContext(Context);
  if (settings === null) throw new Error('the settings are used outside of their provider');
  return settings;
}

export const useWords = (): Words => useSettings().words;
