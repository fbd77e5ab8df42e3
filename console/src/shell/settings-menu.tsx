import { Popover } from '@base-ui/react/popover';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { client } from '../data/client.ts';
import { sessionQuery } from '../data/queries.ts';
import { languages, useSettings, type Language, type Theme, type Zone } from '../data/settings.tsx';

const themes: readonly Theme[] = ['system', 'light', 'dark'];
const zones: readonly Zone[] = ['local', 'utc'];
const languageNames: readonly Language[] = ['en', 'zh'];

export function SettingsMenu() {
  const { words, language, theme, zone, change } = useSettings();
  const { shell } = words;
  const session = useQuery(sessionQuery);
  const queries = useQueryClient();
  const signOut = (): void => {
    void client.signOut().then(() => queries.resetQueries());
  };
  return (
    <Popover.Root>
      <Popover.Trigger className="quiet-button" aria-label={shell.settings}>
        <svg width="18" height="18" viewBox="0 0 18 18" aria-hidden="true">
          <path d="M2 5h7m4 0h3M2 13h3m4 0h7" className="stroke" />
          <circle cx="11" cy="5" r="2" className="stroke" />
          <circle cx="7" cy="13" r="2" className="stroke" />
        </svg>
      </Popover.Trigger>
      <Popover.Portal>
        <Popover.Positioner sideOffset={6} align="end">
          <Popover.Popup className="popup settings">
            <Choice
              label={shell.language}
              value={language}
              values={languageNames}
              text={(name) => languages[name]}
              onChange={(chosen) => change({ language: chosen })}
            />
            <Choice
              label={shell.theme}
              value={theme}
              values={themes}
              text={(name) => shell.themes[name]}
              onChange={(chosen) => change({ theme: chosen })}
            />
            <Choice
              label={shell.time}
              value={zone}
              values={zones}
              text={(name) => shell.zones[name]}
              onChange={(chosen) => change({ zone: chosen })}
            />
            {session.data?.role === 'admin' && (
              <a href="/api/v1/diagnostics" download>
                {shell.diagnostics}
              </a>
            )}
            {session.data !== undefined && session.data.ends_at !== null && (
              <button type="button" onClick={signOut}>
                {shell.signOut} ({session.data.user_name})
              </button>
            )}
          </Popover.Popup>
        </Popover.Positioner>
      </Popover.Portal>
    </Popover.Root>
  );
}

interface ChoiceProps<Value extends string> {
  readonly label: string;
  readonly value: Value;
  readonly values: readonly Value[];
  readonly text: (value: Value) => string;
  readonly onChange: (value: Value) => void;
}

function Choice<Value extends string>({ label, value, values, text, onChange }: ChoiceProps<Value>) {
  return (
    <fieldset className="segmented">
      <legend>{label}</legend>
      {values.map((one) => (
        <button key={one} type="button" aria-pressed={one === value} onClick={() => onChange(one)}>
          {text(one)}
        </button>
      ))}
    </fieldset>
  );
}
