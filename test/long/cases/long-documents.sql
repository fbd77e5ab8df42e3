-- case: words-and-not
create table t (id int primary key, n int default 0, v tsvector)
create index i on t using gin (v)
insert into t (id, v) select g, (select string_agg('w' || k || ':' || (k % 16000 + 1) || case when k % 2 = 0 then 'A' else 'C' end, ' ')::tsvector from generate_series(g * 100, g * 100 + case when g <= 6 then (array[400, 700, 1000, 1500, 2500, 4000])[g] else 2 end - 1) k) from generate_series(1, 306) g
analyze t; set enable_seqscan = off
select id from t where v @@ 'w650'::tsquery order by id
select id from t where v @@ 'w650 & w1800'::tsquery order by id
select id from t where v @@ 'w650 & !w1800'::tsquery order by id
select id from t where v @@ '!w650'::tsquery order by id
select id from t where v @@ 'w101 | !w650'::tsquery order by id
select id from t where v @@ '(w101 | w4599) & (w102 | w4598)'::tsquery order by id
select id from t where v @@ 'absent'::tsquery order by id

-- case: prefixes
create table t (id int primary key, n int default 0, v tsvector)
create index i on t using gin (v)
insert into t (id, v) select g, (select string_agg('w' || k || ':' || (k % 16000 + 1) || case when k % 2 = 0 then 'A' else 'C' end, ' ')::tsvector from generate_series(g * 100, g * 100 + case when g <= 6 then (array[400, 700, 1000, 1500, 2500, 4000])[g] else 2 end - 1) k) from generate_series(1, 306) g
analyze t; set enable_seqscan = off
select id from t where v @@ 'w65:*'::tsquery order by id
select id from t where v @@ 'w:*'::tsquery order by id
select id from t where v @@ 'w4599:*'::tsquery order by id
select id from t where v @@ 'w45:* & w650'::tsquery order by id
select id from t where v @@ 'w45:* | w101'::tsquery order by id
select id from t where v @@ 'w650 & !w45:*'::tsquery order by id

-- case: phrases-and-weights
create table t (id int primary key, n int default 0, v tsvector)
create index i on t using gin (v)
insert into t (id, v) select g, (select string_agg('w' || k || ':' || (k % 16000 + 1) || case when k % 2 = 0 then 'A' else 'C' end, ' ')::tsvector from generate_series(g * 100, g * 100 + case when g <= 6 then (array[400, 700, 1000, 1500, 2500, 4000])[g] else 2 end - 1) k) from generate_series(1, 306) g
analyze t; set enable_seqscan = off
select id from t where v @@ 'w650 <-> w651'::tsquery order by id
select id from t where v @@ 'w651 <-> w650'::tsquery order by id
select id from t where v @@ 'w650 <-> !w652'::tsquery order by id
select id from t where v @@ 'w650 <2> w65:*'::tsquery order by id
select id from t where v @@ 'w650:A'::tsquery order by id
select id from t where v @@ 'w650:C'::tsquery order by id
select id from t where v @@ 'w651 & !w650:C'::tsquery order by id

-- case: trigram-patterns
create extension pg_trgm
create table t (id int primary key, n int default 0, v text)
create index i on t using gin (v gin_trgm_ops)
insert into t (id, v) select g, (select string_agg(substr(md5(k::text), 1, 8), ' ' order by k) filter (where k % 4 = 0) || ' Größe needle' || g from generate_series(g * 100, g * 100 + case when g <= 6 then (array[400, 700, 1000, 1500, 2500, 4000])[g] else 2 end - 1) k) from generate_series(1, 306) g
analyze t; set enable_seqscan = off
select id from t where v like '%needle5%' order by id
select id from t where v ilike '%größe NEEDLE6' order by id
select id from t where v like '%' || substr(md5('652'), 1, 8) || '%' order by id
select id from t where v ~ 'needle(4|6)$' order by id
select id from t where v ~* 'NEEDLE[1-3]$' order by id
select id from t where v like any (array['%needle4', '%needle6']) order by id

-- case: trigram-similarity
create extension pg_trgm
create table t (id int primary key, n int default 0, v text)
create index i on t using gin (v gin_trgm_ops)
insert into t (id, v) select g, (select string_agg(substr(md5(k::text), 1, 8), ' ' order by k) filter (where k % 4 = 0) || ' Größe needle' || g from generate_series(g * 100, g * 100 + case when g <= 6 then (array[400, 700, 1000, 1500, 2500, 4000])[g] else 2 end - 1) k) from generate_series(1, 306) g
analyze t; set enable_seqscan = off
select id from t where v %> 'needle5' order by id
select id from t where v %>> substr(md5('652'), 1, 8) order by id
select id from t where v % (select v from t where id = 2) order by id

-- case: jsonb
create table t (id int primary key, n int default 0, v jsonb)
create index i on t using gin (v)
insert into t (id, v) select g, (select jsonb_object_agg('k' || k, k) filter (where k % 2 = 0) || '{"o": {"l": [1, null, "x"]}}' from generate_series(g * 100, g * 100 + case when g <= 6 then (array[400, 700, 1000, 1500, 2500, 4000])[g] else 2 end - 1) k) from generate_series(1, 306) g
analyze t; set enable_seqscan = off
select id from t where v @> '{"k650": 650.0}' order by id
select id from t where v @> '{"k650": 652}' order by id
select id from t where v @> '{"k650": 650, "o": {"l": [null]}}' order by id
select id from t where v @> '{}' order by id
select id from t where v @@ '$.k650 == 650 || $.k102 == 102' order by id
select id from t where v @? '$.k1500 ? (@ > 0)' order by id
select id from t where v ? 'k650' order by id
select id from t where v ?| '{k102,k4598}' order by id
select id from t where v ?& '{k650,k1800}' order by id

-- case: jsonb-paths
create table t (id int primary key, n int default 0, v jsonb)
create index i on t using gin (v jsonb_path_ops)
insert into t (id, v) select g, (select jsonb_object_agg('k' || k, k) filter (where k % 2 = 0) || '{"o": {"l": [1, null, "x"]}}' from generate_series(g * 100, g * 100 + case when g <= 6 then (array[400, 700, 1000, 1500, 2500, 4000])[g] else 2 end - 1) k) from generate_series(1, 306) g
analyze t; set enable_seqscan = off
select id from t where v @> '{"k650": 650.0}' order by id
select id from t where v @> '{"k650": 652}' order by id
select id from t where v @> '{"k650": 650, "o": {"l": [null]}}' order by id
select id from t where v @> '{}' order by id
select id from t where v @@ '$.k650 == 650 || $.k102 == 102' order by id
select id from t where v @? '$.k1500 ? (@ > 0)' order by id

-- case: arrays
create table t (id int primary key, n int default 0, v int[])
create index i on t using gin (v)
insert into t (id, v) select g, (select array_agg(k order by k) from generate_series(g * 100, g * 100 + case when g <= 6 then (array[400, 700, 1000, 1500, 2500, 4000])[g] else 2 end - 1) k) from generate_series(1, 306) g
analyze t; set enable_seqscan = off
insert into t (id, v) values (400, '{}'), (401, null), (402, '{null}')
select id from t where v @> '{650}' order by id
select id from t where v @> '{650, 1800}' order by id
select id from t where v && '{101, 4599}' order by id
select id from t where v <@ array(select generate_series(100, 1900)) order by id
select id from t where v <@ '{}' order by id
select id from t where v @> '{}' order by id
select id from t where v && '{null,650}' order by id
select id from t where v = (select v from t where id = 4) order by id
select id from t where v && '{1,2,3,4,5,6,7,4599}' order by id
select id from t where v && '{1,2,3,4,5,6,7,8,4599}' order by id
select id from t where v @> array(select generate_series(650, 670)) order by id

-- case: several-columns
create table t (id int primary key, n int default 0, v int[])
alter table t add w text[] default '{x}'; create index i on t using gin (v, w)
insert into t (id, v) select g, (select array_agg(k order by k) from generate_series(g * 100, g * 100 + case when g <= 6 then (array[400, 700, 1000, 1500, 2500, 4000])[g] else 2 end - 1) k) from generate_series(1, 306) g
analyze t; set enable_seqscan = off
update t set w = '{}' where id = 5; update t set w = null where id = 4
select id from t where v @> '{650}' order by id
select id from t where v @> '{650, 1800}' order by id
select id from t where v && '{101, 4599}' order by id
select id from t where w <@ '{y}' order by id
select id from t where w = '{}' and v @> '{650}' order by id
select id from t where w <@ '{x}' and v @> '{650}' order by id
select id from t where w @> '{x}' and v @> '{650}' order by id

-- case: partial
create table t (id int primary key, n int default 0, v int[])
create index i on t using gin (v) where n = 0
insert into t (id, v) select g, (select array_agg(k order by k) from generate_series(g * 100, g * 100 + case when g <= 6 then (array[400, 700, 1000, 1500, 2500, 4000])[g] else 2 end - 1) k) from generate_series(1, 306) g
analyze t; set enable_seqscan = off
update t set n = 1 where id = 5
select id from t where n = 0 and v @> '{650}' order by id
select id from t where n = 0 and v @> '{}' order by id
update t set n = 0 where id = 5
select id from t where n = 0 and v @> '{650}' order by id

-- case: indexes-share-room
create table t (id int primary key, n int default 0, v int[])
create index i on t using gin (v)
insert into t (id, v) select g, (select array_agg(k order by k) from generate_series(g * 100, g * 100 + case when g <= 6 then (array[400, 700, 1000, 1500, 2500, 4000])[g] else 2 end - 1) k) from generate_series(1, 306) g
analyze t; set enable_seqscan = off
create index j on t using gin ((v[2:]))
create index k on t using gin ((v[3:]))
update t set v = v || 7 where id < 7
select id from t where v @> '{650}' order by id
select id from t where v @> '{650, 1800}' order by id
select id from t where v && '{101, 4599}' order by id
select id from t where v[2:] @> '{7}' order by id
drop index j, k
update t set v = v || 8 where id = 4
reindex table t
select id from t where v @> '{650}' order by id
select id from t where v @> '{650, 1800}' order by id
select id from t where v && '{101, 4599}' order by id

-- case: writes-and-rollback
create table t (id int primary key, n int default 0, v int[])
create index i on t using gin (v)
insert into t (id, v) select g, (select array_agg(k order by k) from generate_series(g * 100, g * 100 + case when g <= 6 then (array[400, 700, 1000, 1500, 2500, 4000])[g] else 2 end - 1) k) from generate_series(1, 306) g
analyze t; set enable_seqscan = off
begin
select id from t where v @> '{650}' order by id for update
update t set v = v[2:] || 7 where v @> '{1800}' returning id
savepoint s
delete from t where v @> '{7, 4599}' returning id
update t set v = '{650}' where v @> '{7}'
select id from t where v @> '{650}' order by id
select id from t where v @> '{650, 1800}' order by id
select id from t where v && '{101, 4599}' order by id
rollback to s
select id from t where v @> '{650}' order by id
select id from t where v @> '{650, 1800}' order by id
select id from t where v && '{101, 4599}' order by id
rollback
select id from t where v @> '{650}' order by id
select id from t where v @> '{650, 1800}' order by id
select id from t where v && '{101, 4599}' order by id

-- case: prepared-and-join
create table t (id int primary key, n int default 0, v int[])
create index i on t using gin (v)
insert into t (id, v) select g, (select array_agg(k order by k) from generate_series(g * 100, g * 100 + case when g <= 6 then (array[400, 700, 1000, 1500, 2500, 4000])[g] else 2 end - 1) k) from generate_series(1, 306) g
analyze t; set enable_seqscan = off
set plan_cache_mode = force_generic_plan; prepare s(int[]) as select id from t where v @> $1 order by id
execute s('{650}')
execute s(null)
execute s('{650,4599}')
select k, id from generate_series(100, 4700, 47) k join t on v @> array[k] order by 1, 2

-- case: serializable
create table t (id int primary key, n int default 0, v int[])
create index i on t using gin (v)
insert into t (id, v) select g, (select array_agg(k order by k) from generate_series(g * 100, g * 100 + case when g <= 6 then (array[400, 700, 1000, 1500, 2500, 4000])[g] else 2 end - 1) k) from generate_series(1, 306) g
analyze t; set enable_seqscan = off
begin isolation level serializable
select id from t where v @> '{650}' order by id
select id from t where v @> '{650, 1800}' order by id
select id from t where v && '{101, 4599}' order by id
update t set n = n + 1 where v @> '{1800}'
delete from t where v @> '{4599}'
commit
B: select id, n from t where v @> '{650}' order by id

-- case: waiting-update-rechecks
create table t (id int primary key, n int default 0, v int[])
create index i on t using gin (v)
insert into t (id, v) select g, (select array_agg(k order by k) from generate_series(g * 100, g * 100 + case when g <= 6 then (array[400, 700, 1000, 1500, 2500, 4000])[g] else 2 end - 1) k) from generate_series(1, 306) g
analyze t; set enable_seqscan = off
begin; update t set v = array_remove(v, 1800) where id = 5
B: set enable_seqscan = off
B: update t set n = 1 where v @> '{1800}' returning id
commit
select id from t where n = 1 order by id

-- case: distributed-built-later
create table t (id int primary key, n int default 0, v int[])
K: alter table t set (distribute_by = id, partitions = 2)
select 1
insert into t (id, v) select g, (select array_agg(k order by k) from generate_series(g * 100, g * 100 + case when g <= 6 then (array[400, 700, 1000, 1500, 2500, 4000])[g] else 2 end - 1) k) from generate_series(1, 306) g
analyze t; set enable_seqscan = off
create index i on t using gin (v)
update t set id = id + 1000 where v @> '{1800}'
select id from t where v @> '{650}' order by id
select id from t where v @> '{650, 1800}' order by id
select id from t where v && '{101, 4599}' order by id
