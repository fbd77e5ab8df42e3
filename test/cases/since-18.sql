-- case: old-xmin
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
create temp table seen as select id, xmin::text as x from t
delete from t using seen where seen.id = t.id and t.id = 2 returning old.xmin::text = x, new.xmin is null
K: do $$ begin execute 'update t set n = 0 returning old.xmin'; raise 'accepted'; exception when feature_not_supported then end $$

-- case: grouped-tableoid
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
K: alter table t set (distribute_by = id, partitions = 2)
select sum(c) from (select count(*) c from t group by tableoid having tableoid = 't'::regclass) s

-- case: foreign-key-becomes-not-enforced
create table p (id int primary key); create table c (id int primary key, p int constraint fk references p)
K: alter table c set (distribute_by = id, partitions = 2)
K: do $$ begin alter table c alter constraint fk not enforced; raise 'accepted'; exception when feature_not_supported then end $$

-- case: not-null-name-by-like
create temp table model (id int not null)
create table w (like model)
select conname from pg_constraint where conrelid = 'w'::regclass
B: select conname from pg_constraint where conrelid = 'w'::regclass
