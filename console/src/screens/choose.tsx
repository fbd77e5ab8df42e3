import { useQuery } from '@tanstack/react-query';
import { Link } from '@tanstack/react-router';
import { useState } from 'react';
import { plainText } from '../../../src/base/core/titles/plain-words.ts';
import type { JobType } from '../data/job-types.ts';
import { jobTypesQuery } from '../data/queries.ts';
import { useSettings } from '../data/settings.tsx';
import { Loading, Problem } from '../parts/notices.tsx';

const groups = ['cluster', 'node', 'machine', 'backup', 'other', 'look'] as const;
type Group = (typeof groups)[number];

/** Derived from the name, so that new job types have a group too. */
function groupOf({ name, kind }: JobType): Group {
  if (kind === 'question') return 'look';
  if (/machine/.test(name)) return 'machine';
  if (/backup|coldback|restore|table|partition|expand|move|cutover|indexes|import/.test(name))
    return 'backup';
  if (/node|instance|switch|variable|comp$|comps$|degrade/.test(name)) return 'node';
  return /cluster|shard|fleet/.test(name) ? 'cluster' : 'other';
}

/** All job types of this manager. */
export function Choose() {
  const { words, language } = useSettings();
  const { data, error } = useQuery(jobTypesQuery);
  const [text, setText] = useState('');
  if (data === undefined) return error === null ? <Loading /> : <Problem error={error} />;
  const wanted = text.toLowerCase();
  const types = [...data.values()].filter(({ name, summary }) =>
    `${words.jobTitle(name)} ${name} ${words.jobType(name, summary)}`.toLowerCase().includes(wanted),
  );
  return (
    <section className="page">
      <h1>{words.order.choose}</h1>
      <input
        type="search"
        value={text}
        placeholder={words.order.filter}
        aria-label={words.order.filter}
        onChange={(event) => setText(event.target.value)}
      />
      {groups.map((group) => {
        const members = types.filter((type) => groupOf(type) === group);
        return members.length === 0 ? null : (
          <section key={group}>
            <h2>{words.order.groups[group]}</h2>
            <div className="choices">
              {members.map(({ name, summary, form }) => (
                <Link key={name} to="/do/$type" params={{ type: name }} className="choice">
                  <strong>{words.jobTitle(name)}</strong>
                  <span>{plainText(words.jobType(name, summary), form, language)}</span>
                </Link>
              ))}
            </div>
          </section>
        );
      })}
    </section>
  );
}
