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
