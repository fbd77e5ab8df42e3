-- case: excluding-pattern-uncovers-parts
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
select tablename from pg_tables where schemaname = 'public' and tablename not like 'events_p%'
do $$ declare x text; begin for x in select tablename from pg_tables where schemaname = 'public' and tablename !~ '_p[0-9]{8}$' loop execute format('update %I set n = n * 100', x); end loop; end $$
select sum(n) from t

-- case: longer-name-contains-name-of-part
create table events(id int primary key); create table events_p2024(id int)
K: alter table events set (distribute_by = id, partitions = 4)
select tablename from pg_tables where schemaname = 'public' and tablename <> 'events_p2024'
prepare q(text[]) as select table_name from information_schema.tables where table_schema = 'public' and table_name <> all ($1)
execute q('{old_events_p1,schema_migrations}')

-- case: schema-name-looks-like-pattern
create schema shop_p; create table shop_p.t(id int primary key)
K: alter table shop_p.t set (distribute_by = id, partitions = 2)
select table_name from information_schema.tables where table_schema = 'shop_p'
do $$ declare x text; begin for x in select tablename from pg_tables where schemaname = 'shop_p' order by 1 loop execute format('drop table shop_p.%I', x); end loop; end $$

-- case: script-drops-all-checks-and-keys
create table t(id int primary key, n int constraint positive check (n > 0), unique (id, n))
K: alter table t set (distribute_by = id, partitions = 2)
select conrelid::regclass, conname from pg_constraint where connamespace = 'public'::regnamespace
do $$ declare x record; begin for x in select conrelid::regclass::text r, conname from pg_constraint where connamespace = 'public'::regnamespace and contype in ('c', 'u') order by 1, 2 loop execute format('alter table %s drop constraint %I', x.r, x.conname); end loop; end $$
B: insert into t values (1, -1)

-- case: prisma-sees-partitioned-table
create table t(id int primary key)
K: alter table t set (distribute_by = id, partitions = 2)
select tbl.relname, (tbl.relhassubclass and tbl.relkind = 'p') as is_partition, (tbl.relhassubclass and tbl.relkind = 'r') as has_subclass from pg_class tbl join pg_namespace n on n.oid = tbl.relnamespace where ((tbl.relkind = 'r' and tbl.relispartition = 'f') or tbl.relkind = 'p') and n.nspname = any ('{public}')

-- case: list-of-leaf-tables-loses-table
create table t(id int primary key)
K: alter table t set (distribute_by = id, partitions = 2)
select relname from pg_class where relkind = 'r' and not relhassubclass and relnamespace = 'public'::regnamespace
select relname from pg_class c where relkind = 'r' and relnamespace = 'public'::regnamespace and not exists (select from pg_inherits where inhparent = c.oid)

-- case: kind-translated-before-it-is-tested
create table t(id int primary key)
K: alter table t set (distribute_by = id, partitions = 2)
select relname from (select relname, case relkind when 'r' then 'TABLE' when 'v' then 'VIEW' end as kind from pg_class where relnamespace = 'public'::regnamespace) o where kind = 'TABLE'
select count(*) filter (where relkind = 'r') from pg_class where relnamespace = 'public'::regnamespace

-- case: index-list-with-table-kind-only
create table t(id int primary key, n int); create index t_n on t(n)
K: alter table t set (distribute_by = id, partitions = 2)
select relname, case relkind when 'r' then 'table' when 'i' then 'index' end from pg_class where relkind in ('r', 'i') and relname in ('t', 't_n', 't_pkey')

-- case: dependents-are-on-foreign-table
create table t(id int primary key, n int default 1 check (n > 0)); create policy own on t using (n = 1)
select distinct pg_describe_object(classid, objid, objsubid) from pg_depend where refclassid = 'pg_class'::regclass and refobjid = 't'::regclass and classid in ('pg_constraint'::regclass, 'pg_attrdef'::regclass, 'pg_policy'::regclass)

-- case: address-of-table
create table t(id int primary key)
select * from pg_identify_object_as_address('pg_class'::regclass, 't'::regclass, 0)
select objid::regclass from pg_get_object_address('table', '{public,t}', '{}')

-- case: inlined-function-lists-copies-of-keys
create table p(id int primary key); create table t(id int primary key, p int references p); create trigger same before update on t for each row execute function suppress_redundant_updates_trigger()
K: alter table t set (distribute_by = id, partitions = 2)
create function referrers(r regclass) returns setof regclass stable language sql as 'select conrelid::regclass from pg_constraint where confrelid = r'
select * from referrers('p')
create function triggered() returns setof regclass stable language sql as $$select tgrelid::regclass from pg_trigger where tgname = 'same'$$
select * from triggered()
create function described(c oid, o oid) returns text stable language sql as 'select pg_describe_object(c, o, 0)'
select described('pg_class'::regclass, 'p'::regclass)

-- case: all-user-tables-include-those-of-large-objects
create table t(id int primary key); select lo_unlink(lo_create(0))
select schemaname, tablename from pg_tables where schemaname not in ('pg_catalog', 'information_schema')

-- case: table-is-listed-under-two-kinds
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
select relname from pg_class where relkind = 'r' and relnamespace = 'public'::regnamespace union all select relname from pg_class where relkind = 'p' and relnamespace = 'public'::regnamespace

-- case: indexes-of-listed-table-are-missing
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
create index by_n on t (n)
select i.relname from pg_index x join pg_class c on c.oid = x.indrelid join pg_class i on i.oid = x.indexrelid where i.relkind = 'i' and c.relname = 't'
select relname from pg_class where relkind = 'i' and relnamespace = 'public'::regnamespace

-- case: inlined-function-reads-catalog-through-view
create table t(id int primary key); create view mine as select tablename::text as label from pg_tables where schemaname = 'public'
create function labels() returns setof text language sql stable as 'select label from mine'
select * from labels()
create function index_text(i oid) returns text language sql stable return pg_get_indexdef(i)
select index_text('t_pkey'::regclass)

-- case: distributed-month-of-partitioned-table
create table ev(id int not null, m int not null) partition by list (m); create table jan(id int not null, m int not null); insert into jan values (1, 1), (3, 1); create schema past
K: alter table jan set (distribute_by = id, partitions = 2)
alter table only ev attach partition jan for values in (1)
alter table only ev add primary key (id, m); alter table only jan add primary key (id, m); alter index ev_pkey attach partition jan_pkey
B: insert into ev values (3, 1)
alter table jan set schema past; alter table past.jan rename to january
B: select (select count(*) from only ev), (select count(*) from only past.january), (select count(*) from ev)
select relname from pg_class where relkind = 'r' and relispartition
drop schema past cascade
B: select count(*) from ev

-- case: vacuumlo-finds-own-tables
create table doc (id int primary key, body oid); insert into doc values (1, lo_create(7)); select lo_create(8)
SELECT s.nspname, c.relname, a.attname FROM pg_class c, pg_attribute a, pg_namespace s, pg_type t WHERE a.attnum > 0 AND NOT a.attisdropped AND a.attrelid = c.oid AND a.atttypid = t.oid AND c.relnamespace = s.oid AND t.typname in ('oid', 'lo') AND c.relkind in ('r', 'm') AND s.nspname !~ '^pg_'

-- case: more-than-100-names
create table t1(id int primary key)
create function named(query text, item text) returns setof name language plpgsql as $$ begin return query execute format(query, (select string_agg(format(item, g), ', ') from generate_series(1, 120) g)); end $$
select named('select conname from pg_constraint where conname in (%s)', '''t%s_pkey''')

-- case: dbeaver-lists-row-types-of-parts
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
create type pair as (a int)
select t.typname, c.relkind from pg_type t left join pg_type et on et.oid = t.typelem left join pg_class c on c.oid = t.typrelid where (c.relkind is null or c.relkind = 'c') and (et.typcategory is null or et.typcategory <> 'C') and t.typnamespace = 'public'::regnamespace
select typname from pg_type where typtype = 'c' and typnamespace = 'public'::regnamespace and not exists (select from pg_class where oid = typrelid and relkind <> 'c')
select typname from pg_type left join pg_class c on c.oid = typrelid and relkind = 'r' where typnamespace = 'public'::regnamespace

-- case: indexes-without-constraint
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
select c.relname from pg_index i join pg_class c on c.oid = indexrelid left join pg_constraint k on conindid = indexrelid where relnamespace = 'public'::regnamespace and k.oid is null
select indexrelid::regclass from pg_index where indrelid::regclass::text like 't%'

-- case: jdbc-primary-keys-of-schema
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
select ct.relname, a.attname, ci.relname from pg_class ct join pg_attribute a on ct.oid = a.attrelid join pg_namespace n on ct.relnamespace = n.oid join pg_index i on a.attrelid = i.indrelid join pg_class ci on ci.oid = i.indexrelid where n.nspname = 'public' and i.indisprimary and a.attnum = any (i.indkey)

-- case: rails-schema-has-key-but-no-partitions
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
select c.relname from pg_class c left join pg_namespace n on n.oid = c.relnamespace where n.nspname = any (current_schemas(false)) and c.relkind in ('r','p')
select pg_catalog.pg_get_partkeydef(c.oid) from pg_catalog.pg_class c left join pg_namespace n on n.oid = c.relnamespace where c.relname = 't' and c.relkind in ('r','p') and n.nspname = any (current_schemas(false))

-- case: join-on-tableoid-loses-rows
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
create table archive as select t.id, c.relkind::text as kind from t join pg_class c on c.oid = t.tableoid
select count(*) from archive
select count(*) from t join pg_constraint on conrelid = t.tableoid and contype = 'p'

-- case: part-named-by-number
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
create function keys(o bigint, out a int, out b int) language plpgsql as $$ begin execute format('select count(*) from pg_constraint where conrelid = %s::oid', o) into a; select count(*) into b from pg_constraint where conrelid = o; end $$
select keys(tableoid::bigint) from t where id = 1

-- case: loop-by-size-changes-rows-twice
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
do $$ declare x regclass; begin for x in select oid from pg_class where relkind = 'r' and relnamespace = 'public'::regnamespace order by pg_total_relation_size(oid) loop execute format('update %s set n = n * 100', x); end loop; end $$
select sum(n) from t

-- case: leaves-of-tree-include-the-table
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
create function rows_of(r regclass, out n bigint) language plpgsql as $$ begin execute format('select count(*) from %s', r) into n; end $$
select sum(rows_of(oid)) from pg_class where relkind = 'r' and oid in (select relid from pg_partition_tree('t') union select 't'::regclass)
