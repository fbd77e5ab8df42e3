-- case: setval-after-alter-is-rolled-back
create table t (id serial, n int); insert into t (n) select generate_series(1, 5)
begin; alter sequence t_id_seq as bigint; delete from t; select setval('t_id_seq', 1, false); rollback
B: insert into t (n) values (6)
select count(*), count(distinct id) from t

-- case: cache-after-restart
create table t (id int generated always as identity (cache 20), n int)
begin; truncate t restart identity; insert into t (n) values (1); commit
insert into t (n) values (2) returning id

-- case: trigger-when-distribution-key-changes
create extension lo; create table doc (id int primary key, body lo); create trigger tidy before update or delete on doc for each row execute function lo_manage(body)
insert into doc select i, lo_from_bytea(0, i::text::bytea) from generate_series(1, 8) i
K: alter table doc set (distribute_by = id, partitions = 4)
update doc set id = id + 101
B: select count(*) from pg_largeobject_metadata
B: select id, lo_get(body) from doc order by id

-- case: returning-contents-of-deleted-row
create extension lo; create table job (id int primary key, body lo); create trigger tidy before update or delete on job for each row execute function lo_manage(body)
insert into job values (1, lo_from_bytea(0, 'mail'))
delete from job returning id, lo_get(body)
select count(*) from pg_largeobject_metadata

-- case: catalog-in-inlined-function
create table doc (id int primary key, body oid); insert into doc values (1, lo_create(7)), (2, 8)
create function objects() returns setof oid language sql stable as $$ select oid from pg_largeobject_metadata $$
delete from doc where body not in (select * from objects()) returning id
create view v as select oid from pg_largeobject_metadata; create function viewed() returns setof oid language sql stable begin atomic select oid from v; end
B: select * from viewed()
