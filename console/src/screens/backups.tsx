import { useQuery } from '@tanstack/react-query';
import { Link } from '@tanstack/react-router';
import { useState } from 'react';
import type { ClusterMapJson } from '../../../src/base/client/index.ts';
import {
  backupsQuery,
  momentBefore,
  restoreTime,
  tableName,
  type Backup,
  type Definition,
} from '../data/backups.ts';
import { useWords } from '../data/settings.tsx';
import { ActionButton } from '../parts/action-button.tsx';
import { Loading, Notice, Problem } from '../parts/notices.tsx';
import { durationText, Time } from '../parts/time.tsx';

/** In ms, between questions while changes are known that cannot be restored yet. */
const waitingMs = 3000;
/** In ms; the time until which the cluster can be restored moves on. */
const movingMs = 15_000;

/** The backups of a cluster, and a choice of the moment to restore. */
export function Backups({ cluster }: { readonly cluster: ClusterMapJson }) {
  const words = useWords();
  const id = cluster.cluster_id;
  const { data, error } = useQuery({
    ...backupsQuery(id),
    // The logs of changes are stored some seconds later.
    refetchInterval: ({ state: { data: known } }) => {
      if (known === undefined || known.backups.length === 0) return false;
      const { until, definitions } = known;
      const isBehind = until === null || definitions.some((one) => momentBefore(one) > until);
      return isBehind ? waitingMs : movingMs;
    },
  });
  if (data === undefined) return error === null ? <Loading /> : <Problem error={error} />;
  const { backups, definitions, until, faults } = data;
  const begin = Math.min(...backups.map(({ takenAt }) => Date.parse(takenAt)));
  const paras = { cluster_id: String(id) };
  return (
    <div className="stack">
      {faults.length > 0 && (
        <Notice tone="bad">
          <strong>{words.backups.broken}</strong>
          {faults.map((fault) => (
            <p key={fault}>{fault}</p>
          ))}
        </Notice>
      )}
      {backups.length > 0 && faults.length === 0 && (until === null || until <= begin) && (
        <Notice tone="info">{words.backups.soon}</Notice>
      )}
      {backups.length > 0 && until !== null && until > begin && (
        <Restore cluster={id} begin={begin} end={until - (until % 1000)} definitions={definitions} />
      )}
      <section className="card">
        <h2>{words.backups.title}</h2>
        {backups.length === 0 ? (
          <p className="quiet">{words.backups.none}</p>
        ) : (
          // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- to scroll it with the keyboard
          <div className="table-card" tabIndex={0} role="region" aria-label={words.backups.title}>
            <BackupTable backups={backups} />
          </div>
        )}
        <div className="buttons below">
          <ActionButton
            action={{ type: 'manual_backup_cluster', title: words.actions.manual_backup_cluster, paras }}
          />
          <Link
            className="button"
            to="/do/$type"
            params={{ type: 'create_backup_storage' }}
            search={{ name: '', stype: 'LOCAL', path: '' }}
          >
            {words.backups.register}
          </Link>
        </div>
      </section>
    </div>
  );
}

interface RestoreProps {
  readonly cluster: number;
  /** In ms since 1970: the restorable time. */
  readonly begin: number;
  readonly end: number;
  readonly definitions: readonly Definition[];
}

function Restore({ cluster, begin, end, definitions }: RestoreProps) {
  const words = useWords();
  // Until somebody chooses, the moment moves on with the end.
  const [chosen, setMoment] = useState<number | null>(null);
  const moment = chosen ?? end;
  const [lost, setLost] = useState<Definition | null>(null);
  const within = definitions.filter((one) => momentBefore(one) >= begin && momentBefore(one) <= end);
  const time = restoreTime(moment);
  const table = lost === null ? null : tableName(lost);
  return (
    <section className="card restore">
      <h2>{words.backups.restore}</h2>
      <p className="quiet">{words.backups.lead}</p>
      <input
        type="range"
        aria-label={words.backups.moment}
        min={begin}
        max={end}
        step={1000}
        value={moment}
        aria-valuetext={`${time} UTC`}
        onChange={(event) => {
          setMoment(Number(event.target.value));
          setLost(null);
        }}
      />
      <Moments begin={begin} end={end} moment={moment} />
      <div className="buttons">
        <WholeCluster cluster={cluster} time={time} />
        <Link
          className="button"
          to="/do/$type"
          params={{ type: 'logical_restore' }}
          search={{
            src_cluster_id: String(cluster),
            dst_cluster_id: String(cluster),
            db_table: table ?? '',
            restore_time: time,
          }}
        >
          {table === null ? words.backups.tables : words.backups.oneTable(table)}
        </Link>
      </div>
      {within.length > 0 && (
        <>
          <h3>{words.backups.changes}</h3>
          <ul className="definitions">
            {within.map((one) => (
              <li key={one.id}>
                <button
                  type="button"
                  className="small"
                  onClick={() => {
                    setMoment(momentBefore(one));
                    setLost(one.objectType === 'table' ? one : null);
                  }}
                >
                  {words.backups.before}
                </button>
                <Time at={one.at} /> <code>{one.statement}</code>
              </li>
            ))}
          </ul>
        </>
      )}
    </section>
  );
}

/** Into a new cluster, or into an empty one. */
function WholeCluster({ cluster, time }: { readonly cluster: number; readonly time: string }) {
  const words = useWords();
  return (
    <>
      <Link
        className="button primary"
        to="/do/$type"
        params={{ type: 'clone_cluster' }}
        search={{ cluster_id: String(cluster), restore_time: time }}
      >
        {words.backups.newCluster}
      </Link>
      <Link
        className="button"
        to="/do/$type"
        params={{ type: 'cluster_restore' }}
        search={{ src_cluster_id: String(cluster), restore_time: time }}
      >
        {words.backups.wholeCluster}
      </Link>
    </>
  );
}

/** The ends of the slider, and its position. */
function Moments({ begin, end, moment }: Readonly<Record<'begin' | 'end' | 'moment', number>>) {
  const { backups: words } = useWords();
  return (
    <>
      <div className="range-ends">
        <span>
          {words.earliest} <Time at={new Date(begin).toISOString()} />
        </span>
        <span>
          {words.latest} <Time at={new Date(end).toISOString()} />
        </span>
      </div>
      <p className="chosen-moment">
        {words.moment}{' '}
        <strong>
          <Time at={new Date(moment).toISOString()} />
        </strong>
      </p>
    </>
  );
}

function BackupTable({ backups }: { readonly backups: readonly Backup[] }) {
  const words = useWords();
  return (
    <table>
      <thead>
        <tr>
          <th>{words.backups.taken}</th>
          <th>{words.backups.storage}</th>
          <th className="number">MB</th>
          <th>{words.backups.verified}</th>
        </tr>
      </thead>
      <tbody>
        {backups.map(({ job, takenAt, storage, megabytes, verifiedAt, restoreSeconds, damage }) => (
          <tr key={`${job} ${takenAt}`}>
            <td>
              <Time at={takenAt} />
            </td>
            <td>{storage}</td>
            <td className="number">{megabytes}</td>
            <td>
              {damage !== '' && <span className="reason">{damage}</span>}
              {verifiedAt === null ? (
                damage === '' && words.backups.notVerified
              ) : (
                <>
                  <Time at={verifiedAt} /> ({durationText(Number(restoreSeconds) * 1000, words)})
                </>
              )}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
