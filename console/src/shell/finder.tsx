import { Dialog } from '@base-ui/react/dialog';
import { useQuery } from '@tanstack/react-query';
import { useNavigate } from '@tanstack/react-router';
import { useEffect, useState, type KeyboardEvent } from 'react';
import type { TopologyJson } from '../../../src/base/client/index.ts';
import { statusText } from '../data/health.ts';
import { jobTypesQuery, everythingQuery } from '../data/queries.ts';
import { useWords } from '../data/settings.tsx';
import type { Words } from '../words/en.ts';

interface Found {
  readonly key: string;
  readonly title: string;
  readonly detail: string;
  readonly href: string;
}

const mostShown = 12;

function places({ clusters, machines }: TopologyJson, words: Words): readonly Found[] {
  return [
    ...clusters.flatMap((cluster) => {
      const name = cluster.nick_name || cluster.cluster_name;
      const href = `/clusters/${String(cluster.cluster_id)}`;
      const nodes = [
        ...cluster.shards.flatMap(({ shard_name, nodes: storage }) =>
          storage.map((node) => ({ ...node, part: shard_name, key: `s${String(node.node_id)}` })),
        ),
        ...cluster.comps.map((comp) => ({ ...comp, part: comp.comp_name, key: `c${String(comp.comp_id)}` })),
      ];
      return [
        { key: href, title: name, detail: cluster.cluster_name, href },
        ...nodes.map(({ key, hostaddr, port, part }) => ({
          key,
          title: `${hostaddr}:${String(port)}`,
          detail: `${name}, ${part}`,
          href: `${href}?node=${key}`,
        })),
      ];
    }),
    ...machines.map(({ hostaddr, status }) => ({
      key: `m${hostaddr}`,
      title: hostaddr,
      detail: statusText(status, words),
      href: '/machines',
    })),
  ];
}

/** The search (Ctrl-K) for objects and pages. */
export function Finder() {
  const words = useWords();
  const [isOpen, setOpen] = useState(false);
  useEffect(() => {
    const listen = (event: globalThis.KeyboardEvent): void => {
      if (event.key.toLowerCase() !== 'k' || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      setOpen(true);
    };
    window.addEventListener('keydown', listen);
    return () => window.removeEventListener('keydown', listen);
  }, []);
  return (
    <Dialog.Root open={isOpen} onOpenChange={setOpen}>
      <Dialog.Trigger className="finder-button">
        <span>{words.shell.search}</span>
        <kbd>Ctrl K</kbd>
      </Dialog.Trigger>
      <Dialog.Portal>
        <Dialog.Backdrop className="backdrop" />
        <Dialog.Popup className="popup finder">
          <Dialog.Title className="hidden">{words.shell.search}</Dialog.Title>
          <Search onChosen={() => setOpen(false)} />
        </Dialog.Popup>
      </Dialog.Portal>
    </Dialog.Root>
  );
}

function Search({ onChosen }: { readonly onChosen: () => void }) {
  const words = useWords();
  const navigate = useNavigate();
  const topology = useQuery(everythingQuery);
  const jobTypes = useQuery(jobTypesQuery);
  const [text, setText] = useState('');
  const [chosen, setChosen] = useState(0);
  const actions = [...(jobTypes.data?.values() ?? [])].map(({ name, summary }): Found => ({
    key: name,
    title: words.jobTitle(name),
    detail: words.jobType(name, summary),
    href: `/do/${name}`,
  }));
  const jobs: readonly Found[] = /^\d+$/.test(text)
    ? [{ key: 'job', title: words.job.title(Number(text)), detail: '', href: `/jobs/${text}` }]
    : [];
  const parts = text
    .toLowerCase()
    .split(/\s+/)
    .filter((part) => part !== '');
  const found = [...jobs, ...(topology.data === undefined ? [] : places(topology.data, words)), ...actions]
    .filter(({ key, title, detail }) => {
      const all = `${title} ${detail} ${key}`.toLowerCase();
      return key === 'job' || parts.every((part) => all.includes(part));
    })
    .slice(0, mostShown);
  const go = (one: Found | undefined): void => {
    if (one === undefined) return;
    onChosen();
    void navigate({ href: `/console${one.href}` });
  };
  const press = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step !== undefined) {
      event.preventDefault();
      setChosen((chosen + step + found.length) % Math.max(1, found.length));
    } else if (event.key === 'Enter') go(found[chosen]);
  };
  return (
    <>
      <input
        type="search"
        role="combobox"
        aria-expanded="true"
        aria-controls="found"
        aria-activedescendant={`found-${String(chosen)}`}
        aria-label={words.shell.search}
        placeholder={words.shell.searchHint}
        value={text}
        onChange={(event) => {
          setText(event.target.value);
          setChosen(0);
        }}
        onKeyDown={press}
      />
      <ul id="found" role="listbox" aria-label={words.shell.search}>
        {found.map((one, index) => (
          <li
            key={one.key}
            id={`found-${String(index)}`}
            role="option"
            aria-selected={index === chosen}
            onClick={() => go(one)}
            onMouseMove={() => setChosen(index)}
          >
            <strong>{one.title}</strong>
            <span>{one.detail}</span>
          </li>
        ))}
      </ul>
      {found.length === 0 && <p className="quiet">{words.shell.nothingFound}</p>}
    </>
  );
}
