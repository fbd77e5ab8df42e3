import { useState } from 'react';
import { useWords } from '../data/settings.tsx';

async function toClipboard(text: string): Promise<void> {
  // Browsers offer their clipboard only to pages with TLS.
  if (window.isSecureContext) return navigator.clipboard.writeText(text);
  const area = document.createElement('textarea');
  area.value = text;
  document.body.append(area);
  area.select();
  // eslint-disable-next-line typescript/no-deprecated
  document.execCommand('copy');
  area.remove();
  return Promise.resolve();
}

/** A line with a button that copies it. */
export function CopyLine({ text, label }: { readonly text: string; readonly label?: string }) {
  const words = useWords();
  const [copied, setCopied] = useState(false);
  const copy = (): void => {
    void toClipboard(text).then(() => {
      setCopied(true);
      setTimeout(() => setCopied(false), 1500);
    });
  };
  return (
    <div className="copy-line">
      {label !== undefined && <span className="copy-label">{label}</span>}
      <pre>{text}</pre>
      <button
        type="button"
        className="small"
        onClick={copy}
        aria-label={`${words.common.copy}: ${label ?? text}`}
      >
        {copied ? words.common.copied : words.common.copy}
      </button>
    </div>
  );
}
