-- case: rename-rule
create table t (id int primary key); create rule keep as on delete to t do instead nothing
alter rule keep on t rename to guard
B: select rulename from pg_rules where tablename = 't'

-- case: if-not-exists-checks-too-early
create table p (id int) partition by list (id); create table p1 partition of p for values in (1); alter table p rename to q
create table if not exists p1 partition of p for values in (1)

-- case: copy-accepts-what-is-no-column
create table t (id int primary key); insert into t values (1)
copy t (id, id) to stdout
copy t (t) to stdout

-- case: vacuum-skips-checks
create table t (id int primary key)
vacuum t (id)
begin; insert into t values (1); vacuum t
commit
select * from t

-- case: deep-cascade-behind-short-path
do $$ begin for i in 0..16 loop execute format('create table t%s(id int primary key, up int, root int)', i); end loop; end $$
alter table t8 add foreign key (root) references t0 on delete cascade
do $$ begin for i in 1..16 loop execute format('alter table t%s add foreign key (up) references t%s on delete cascade', i, i - 1); end loop; end $$
do $$ begin for i in 0..16 loop execute format('insert into t%s values (1, 1, null)', i); end loop; end $$
delete from t0
select count(*) from t16

-- case: whole-catalog-row-has-real-kind
create table t(id int primary key)
select relname, to_jsonb(c) ->> 'relkind' from pg_class c where relname in ('t', 't_pkey') order by 1
select (x.c).relkind from (select c from pg_class c where relname = 't') x

-- case: cascaded-key-of-orphan-is-deleted
create table p(id int primary key); create table c(p int, line int, primary key (p, line)); insert into p values (1); insert into c values (1, 1), (9, 2)
alter table c add foreign key (p) references p on update cascade not valid
begin; update p set id = 9; update p set id = 10; create index on c (line)
rollback
select * from c order by 1, 2

-- case: logged-and-unlogged
create unlogged table t (id int primary key)
alter table t set logged
B: select relname, relpersistence from pg_class where relname in ('t', 't_pkey')
