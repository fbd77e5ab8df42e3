-- case: large-object-on-other-node
B: prepare listed as select count(*) from pg_largeobject_metadata; execute listed; select lo_get(424242)
create table file (id serial primary key, body oid)
begin; insert into file values (-1, null); select lo_create(424242); rollback
insert into file (body) values (null), (lo_from_bytea(0, 'contract')); select lastval()
B: insert into file (body) values (lo_from_bytea(0, 'payslip')); execute listed
B: select id, lo_get(body) from file order by id
begin; select lo_from_bytea(424242, 'abc'); savepoint a; select lo_put(424242, 1, 'X'); rollback to a
B: select lo_get(424242) -- at once
commit
B: begin isolation level repeatable read; select lo_get(424242), lo_get(424242, 1, 1), lo_get(424242, 9, 1)
select lo_create(424242)
select lo_unlink(424242)
B: select lo_get(424242); commit
B: select lo_unlink(424242)
select * from pg_largeobject
create extension lo; create trigger tidy before update or delete on file for each row execute function lo_manage(body)
B: update file set id = id + 10; delete from file where id = 12; execute listed
select lo_unlink(oid) from pg_largeobject_metadata
select lo_import('missing')

-- case: large-object-descriptors
begin isolation level repeatable read; select lo_from_bytea(7, repeat('0123456789', 120000)::bytea); commit
begin; select lo_open(7, 262144), lo_open(7, 131072)
select lo_lseek(1, 2040, 0), lowrite(1, repeat('x', 2100)::bytea), lo_tell(1), loread(1, 4), lo_lseek(1, -3, 2), lowrite(1, 'abcdef')
select md5(loread(0, 2000000)), loread(0, 1), md5(lo_get(7))
select lo_truncate(1, 4096), lo_lseek(1, 0, 2), lowrite(1, 'z'), lo_truncate(1, 9000); select md5(lo_get(7)), lo_truncate(1, 3); select lo_get(7)
select lo_lseek64(1, 5000000000, 0), lowrite(1, 'far'), lo_tell64(1); select lo_get(7, 4999999998, 9)
savepoint a; select lo_open(7, 262144); select lo_tell(1)
rollback to a; select lo_close(2)
rollback to a; select lowrite(0, 'x')
rollback to a; select lo_lseek(0, -1, 0)
rollback to a; select lo_get(7)
rollback to a; select lo_open(7, 0)
rollback to a; select lo_close(0), lo_open(7, 262144); commit
select loread(0, 1)
begin; select lo_open(7, 262144)
B: select lo_put(7, 0, 'new')
select loread(0, 3); commit

-- case: large-object-privileges-and-roles
create role clerk; create role guest; grant clerk, guest to current_user
B: set role clerk; select lo_from_bytea(1, 'a'), lo_from_bytea(2, 'b'); comment on large object 1 is 'it''s'; reset role
drop role clerk
set role guest
select lo_get(1)
grant select on large object 1 to guest
B: grant select on large object 1, 2 to guest with grant option; grant all on large object 2 to public
select lo_get(1), obj_description(1, 'pg_largeobject')
select lo_put(1, 0, 'x')
select lo_unlink(2)
alter large object 1 owner to guest
reset role
drop role guest
alter role clerk rename to "chief clerk"
B: select oid, lomowner::regrole::text, lomacl::text from pg_largeobject_metadata order by 1
B: drop owned by guest; alter large object 2 owner to guest
select oid, lomowner::regrole::text, lomacl::text from pg_largeobject_metadata order by 1
drop owned by guest; reassign owned by "chief clerk" to guest; drop role "chief clerk"
B: select oid, lomowner::regrole::text, lomacl::text from pg_largeobject_metadata m where m is not null
select lo_get(lo_create(9))
do $$ declare o oid := lo_create(0); b bytea; begin perform lo_put(o, 0, 'x'); b := lo_get(o); assert b = 'x'; end $$
B: select lo_unlink(1), lo_create(2); select lo_get(2); drop role guest

-- case: bytes-become-large-objects
create table file (id int primary key, body bytea); insert into file values (1, 'a'), (2, 'b')
alter table file alter body type oid using lo_from_bytea(0, body)
B: select id, lo_get(body), (select count(*) from pg_largeobject_metadata) from file order by id
