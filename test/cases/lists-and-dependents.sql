-- case: lists-always-have-distributed-table
create table t(id int primary key, n int); insert into t select g, g from generate_series(1, 20) g
K: alter table t set (distribute_by = id, partitions = 2)
select relname from pg_class where relkind = 'r' and relispartition = false and relnamespace = 'public'::regnamespace
select relname from pg_class where relkind = 'r' and relispartition is not true and relnamespace = 'public'::regnamespace
select relname from pg_class c where relkind = 'r' and relnamespace = 'public'::regnamespace and not exists (select from pg_inherits where inhrelid = c.oid)
select attname, (select count(*) from pg_inherits where inhrelid = c.oid) from pg_class c join pg_attribute on attrelid = c.oid where relkind = 'r' and relname = 't' and attnum > 0
select relname from pg_class where relkind::char = 'r' and relnamespace = 'public'::regnamespace
select relname from pg_class where relkind::varchar in ('r', 'p') and relnamespace = 'public'::regnamespace
select relname from pg_class where relkind not in ('i', 'I', 'c', 'S') and relnamespace = 'public'::regnamespace
select relname, pg_total_relation_size(oid) >= 0 from pg_class where relkind = 'r' and relname = 't'
K: prepare columns_of(text) as select 1 / count(*) from information_schema.columns where table_name = $1
K: execute columns_of('t_p0')
K: select 1 / count(*) from pg_tables where tablename = any ('{t_p0,t_p1}')
create index by_n on t (n)
select i.relname from pg_index x join pg_class c on c.oid = x.indrelid join pg_class i on i.oid = x.indexrelid where i.relkind = 'i' and c.relname = 't'
with rels as (select relname, relkind from pg_class where relnamespace = 'public'::regnamespace) select relname from rels where relkind in ('r', 'p')
create view rels as select relname, relkind from pg_class where relnamespace = 'public'::regnamespace
B: select relname from rels where relkind = 'r'
select relname, case relkind when 'r' then 'TABLE' when 'p' then 'PARTITIONED TABLE' end from pg_class where relkind = 'r' and relnamespace = 'public'::regnamespace
do $$ declare x record; begin for x in select relname, relkind from pg_class where relkind in ('r', 'v') and relnamespace = 'public'::regnamespace loop if x.relkind = 'r' then execute format('alter table %I enable row level security', x.relname); end if; end loop; end $$
select relrowsecurity from pg_class where oid = 't'::regclass
create table latency_p99(n int)
do $$ declare x text; begin for x in select tablename from pg_tables where schemaname = 'public' and tablename <> 'latency_p99' loop execute format('update %I set n = n * 100', x); end loop; end $$
select sum(n) from t
select relname from pg_class c left join pg_inherits on inhrelid = c.oid where relkind = 'r' and inhrelid is null and relname ~ '^t(_|$)'
select relkind, count(*) from pg_class where relkind in ('r', 'p') and relname ~ '^t(_|$)' group by relkind having relkind <> 'v'
K: select 1 / (count(*) = 2)::int from pg_tables where tablename like 't\_p%'
K: select 1 / count(*) from pg_indexes where tablename = 't_p0'
K: do $$ declare x oid = 't_p1'::regclass; begin perform 1 / count(*) from pg_class where oid = x and relkind = 'r'; end $$

-- case: attribute-of-unstorable-type-added
create type source as (name text); create table t (id int primary key, s source); insert into t values (1, row('a'))
do $$ begin alter type source add attribute config regconfig; exception when feature_not_supported then null; end $$
select (s).name from t
insert into t (id) values (2)

-- case: using-index-that-is-referenced
create table p (id int primary key, big bigint not null); create unique index k on p (big); create table c (big bigint references p (big))
alter table p drop constraint p_pkey, add constraint p_pkey2 primary key using index k
select conname from pg_constraint where conrelid = 'p'::regclass
B: insert into c values (5)
insert into p values (1, 5); insert into c values (5)
B: delete from p
