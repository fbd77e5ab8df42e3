-- case: cached-plan-row-security-off
create role exporter; grant exporter to current_user
create table diary(id int primary key); insert into diary values (1), (2); alter table diary enable row level security; create policy p on diary using (id = 1); grant select on diary to exporter
set role exporter
prepare q as select count(*) from diary
execute q
set row_security = off
execute q
select count(*) from diary
reset role
drop owned by exporter; drop role exporter

-- case: hole-filled-with-settings-of-function
create table shift(id int primary key, at timestamptz); insert into shift values (1, '2024-01-01 20:00+00'), (2, '2024-01-02 03:00+00'); create table visit(n int)
create function note_visit() returns int language plpgsql set timezone = 'UTC' as $$ begin insert into visit values (1); return 1; end $$
set timezone = 'Asia/Tokyo'
select note_visit(), (select count(*) from shift where at >= date '2024-01-02'::timestamptz)

-- case: cursor-finished-with-settings-of-function
create table s(id int primary key, n int); insert into s values (1, 5), (2, 2), (3, 0), (4, 1)
create function bump() returns void language sql set timezone = 'UTC' as 'update s set n = n + 1'
set timezone = 'Asia/Tokyo'
begin; declare c no scroll cursor for select to_timestamp(g)::text, (select n from s where id = g) from generate_series(1, 3) g
fetch 1 from c
select bump()
fetch all from c
commit

-- case: value-in-text-after-changed-quoting
set standard_conforming_strings = off; select 'C:\' as folder, 'confidential' as word
reset standard_conforming_strings
K: do $$ begin assert not exists (select from kluster.statements() where database = current_database() and query like '%confidential%'); end $$
