import { Popover } from '@base-ui/react/popover';
import { Link } from '@tanstack/react-router';
import type { ShardTablesJson, TableJson } from '../../../src/base/client/index.ts';
import { useWords } from '../data/settings.tsx';

interface MoveMenuProps {
  readonly cluster: number;
  readonly table: TableJson;
  /** The shards that can get the table. */
  readonly targets: readonly ShardTablesJson[];
}

/** Leads to the form of a move, which shows what would happen. */
export function MoveMenu({ cluster, table, targets }: MoveMenuProps) {
  const { tables: words } = useWords();
  const { database, schema, name, shard_id: source, linked, immovable } = table;
  const whole = `${database}.${schema}.${name}`;
  if (immovable !== null) return <span className="quiet">{immovable}</span>;
  const paras = {
    cluster_id: String(cluster),
    src_shard_id: String(source),
    table_list: whole,
    ...(linked.length > 0 && { with_linked: '1' }),
  };
  return (
    <Popover.Root>
      <Popover.Trigger className="quiet-button" aria-label={words.moveTable(whole)}>
        {words.move}
      </Popover.Trigger>
      <Popover.Portal>
        <Popover.Positioner sideOffset={4} align="end">
          <Popover.Popup className="popup move-menu">
            <Popover.Title className="menu-title">{words.moveTable(name)}</Popover.Title>
            {linked.length > 0 && <p className="quiet">{words.together(linked.join(', '))}</p>}
            {targets.map(({ shard_id: target, shard_name: title }) => (
              <Link
                key={target}
                to="/do/$type"
                params={{ type: 'expand_cluster' }}
                search={{ ...paras, dst_shard_id: String(target) }}
                className="button"
              >
                {title}
              </Link>
            ))}
          </Popover.Popup>
        </Popover.Positioner>
      </Popover.Portal>
    </Popover.Root>
  );
}
