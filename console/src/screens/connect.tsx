import type { ClusterMapJson } from '../../../src/base/client/index.ts';
import { urlHost } from '../../../src/base/core/url-host.ts';
import { useApplicationUser } from '../data/application-user.ts';
import { clusterWord } from '../data/cluster-word.ts';
import { useWords } from '../data/settings.tsx';
import { CopyLine } from '../parts/copy.tsx';

/** Connection strings for applications. Every compute node gives access to the whole cluster. */
export function Connect({ cluster }: { readonly cluster: ClusterMapJson }) {
  const words = useWords();
  const user = useApplicationUser(cluster.cluster_id);
  const comp = cluster.comps.find(({ status }) => status === 'active') ?? cluster.comps[0];
  if (comp === undefined) return <p className="quiet">{words.map.noCompute}</p>;
  const { hostaddr } = comp;
  const port = String(comp.port);
  const name = clusterWord(cluster);
  const addresses = cluster.comps
    .filter(({ status }) => status !== 'creating' && status !== 'deleted')
    .map((one) => `${urlHost(one.hostaddr)}:${String(one.port)}`);
  const all = addresses.length > 1 ? ' --all' : '';
  const servers = addresses.length > 1 ? addresses.join(',') : `${urlHost(hostaddr)}:${port}`;
  const lines = [
    ['psql', `psql "$(kluster url --cluster ${name} --application${all})"`],
    ['JDBC', `jdbc:postgresql://${servers}/postgres?user=${user}&password=…`],
    [
      'Python',
      `psycopg.connect(host="${hostaddr}", port=${port}, user="${user}", password="…", dbname="postgres")`,
    ],
    [
      'Node.js',
      `new pg.Client({ host: '${hostaddr}', port: ${port}, user: '${user}', password: '…', database: 'postgres' })`,
    ],
  ] as const;
  const pooler = cluster.proxies.find(({ protocol }) => protocol === 'postgres')?.kind;
  const proxy = cluster.proxies.find(({ protocol }) => protocol !== 'postgres');
  return (
    <section className="card">
      {lines.map(([label, text]) => (
        <CopyLine key={label} label={label} text={text} />
      ))}
      {pooler !== undefined && (
        <CopyLine label={words.map.pooler} text={`kluster url --cluster ${name} --${pooler}${all}`} />
      )}
      {proxy !== undefined && (
        <CopyLine label="MySQL" text={`mysql -h ${proxy.hostaddr} -P ${String(proxy.port)} -u ${user} -p`} />
      )}
      <p className="quiet">{words.cluster.password}</p>
      <CopyLine text={`kluster url --cluster ${name} --application${all}`} />
    </section>
  );
}
