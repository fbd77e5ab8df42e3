-- case: using-index-loses-its-properties
create table t (id int not null); create unique index k on t (id); comment on index k is 'kept'; alter table t cluster on k; alter table t replica identity using index k
alter table t add primary key using index k
select obj_description(indexrelid, 'pg_class'), indisclustered, indisreplident from pg_index where indrelid = 't'::regclass

-- case: cluster-on-unsuitable-index
create table t (id int primary key, a int); create index part on t (a) where a > 0; create index h on t using hash (a)
alter table t cluster on part
cluster t using h

-- case: inherited-condition-on-wrong-column
create table p (k int, a int, b int) partition by list (k); create unique index on p (k) where a > 0
create table mid (k int, a int, b int) partition by list (k); create table leaf (k int, b int, a int); alter table mid attach partition leaf for values in (1)
alter table p attach partition mid for values in (1)
select pg_get_expr(indpred, indrelid) from pg_index where indrelid = 'leaf'::regclass
insert into p values (1, 1, 0), (1, 2, 0)
select count(*) from p

-- case: inherited-expression-on-dropped-column
create table p (k int, name text) partition by list (k); create unique index on p (k, lower(name))
create table mid (gone int, k int, name text) partition by list (k); alter table mid drop gone; create table leaf partition of mid for values in (1)
alter table p attach partition mid for values in (1)
insert into p values (1, 'a')
insert into p values (1, 'A')

-- case: index-without-create-on-schema
create role ddl_app; grant ddl_app to current_user; create schema s; grant all on schema s to ddl_app
set role ddl_app; create table s.t (id int, a int); reset role
revoke create on schema s from ddl_app
set role ddl_app
create index on s.t (a)
alter table s.t add primary key (id)

-- case: partitioned-key-with-other-collation
create collation nocase (provider = icu, locale = 'und-u-ks-level2', deterministic = false)
create table p (k text) partition by list (k); create table p1 partition of p for values in ('a'); create table p2 partition of p for values in ('A'); insert into p values ('a'), ('A')
create unique index on p (k collate nocase)

-- case: column-in-parentheses
create table t (id int primary key, a int); create unique index k on t ((a)); insert into t values (1, 1)
select indkey::text, indexprs is null from pg_index where indexrelid = 'k'::regclass
insert into t values (2, 1) on conflict (a) do nothing
create table c (a int references t (a))

-- case: index-options-are-not-checked
create table t (id int primary key, a text collate "C", b text collate "POSIX")
create index on t using hash (id desc)
create index on t (id) include (a desc)
create index on t ((a || b))
create index on t (id int4_ops (nothing = 1))

-- case: operator-class-parameters-are-lost
create table t (id int primary key, v tsvector); create index k on t using gist (v tsvector_ops (siglen = 100))
select pg_get_indexdef('k'::regclass)

-- case: primary-key-leaves-child-nullable
create table p (id int); create table c () inherits (p); alter table only p alter id set not null
alter table p add primary key (id)
insert into c values (null)

-- case: attach-adopts-index-without-constraint
create table p (id int unique) partition by list (id); create table c (id int); create unique index own on c (id)
alter table p attach partition c for values in (1)
select conname from pg_constraint where conrelid = 'c'::regclass
alter table p drop constraint p_id_key
insert into p values (1), (1)

-- case: attach-adopts-invalid-index
create table p (id int) partition by list (id); create unique index on p (id)
create table mid (id int) partition by list (id); create table leaf partition of mid for values in (1); create unique index on only mid (id)
alter table p attach partition mid for values in (1)
insert into p values (1), (1)
select count(*) from p

-- case: attach-does-not-adopt-other-kind-of-key
create table p (id int not null unique) partition by list (id); create table c (id int primary key)
alter table p attach partition c for values in (1)
select conname, conparentid <> 0 from pg_constraint where conrelid = 'c'::regclass order by 1

-- case: foreign-key-prefers-primary-key
create table p (id int unique); alter table p add primary key (id); create table c (id int references p (id))
alter table p drop constraint p_pkey cascade
insert into c values (1)

-- case: replica-identity-on-other-node
create table t(a int not null); create unique index t_a on t (a)
alter table t replica identity using index t_a
B: select relreplident, indisreplident from pg_class c join pg_index on indrelid = c.oid where relname = 't'
B: begin; alter table t alter a drop not null
B: rollback
