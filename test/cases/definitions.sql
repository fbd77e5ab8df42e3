-- case: other-node-sees-a-migration-at-its-commit
create table note (id serial primary key, body text); insert into note (body) values ('a')
begin; alter table note add stars int not null default 3; alter table note rename body to content; commit
B: select id, content, stars from note
B: begin; alter table note drop stars; create table draft (id int); rollback
select * from note; select * from draft

-- case: role-that-owns-nothing
create role case_reader; grant case_reader to current_user
create table salary (id int primary key, amount int); insert into salary values (1, 100); grant select (id) on salary to case_reader
B: set role case_reader; select id from salary
B: select amount from salary
B: delete from salary
revoke all on salary from case_reader
B: select id from salary

-- case: setval-by-a-role-that-does-not-own-the-sequence
create role case_loader; grant case_loader to current_user
create sequence ticket; grant update on ticket to case_loader
B: select nextval('ticket')
set role case_loader; select setval('ticket', 5000)
ALTER SEQUENCE public.ticket RESTART WITH 7
reset role; create view later as select 1
B: select nextval('ticket') from later

-- case: rewrite-of-a-table-to-which-a-partitioned-one-refers
K: select set_config('kluster.default_shard', min(id)::text, false) from kluster.shards()
create table member (id int primary key, name text, age text); insert into member values (1, 'ann', '30')
create table visit (month int, member int references member) partition by list (month); create table visit_1 partition of visit for values in (1)
insert into visit values (1, 1)
alter table member alter name set not null
begin; insert into visit values (1, 1); alter table member alter age type int using age::int + 1; commit
B: insert into visit values (1, 2)
B: delete from member
B: select * from visit join member on id = member
