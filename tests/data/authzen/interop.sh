# shellcheck shell=bash
# The policy that the interop cases assume. `operator` runs `bailiwick` as a platform operator.
todo() { operator --org todo "$@"; }

operator org create todo --name Todo --owner ada
todo access-control entity create todo
# `user` is a platform entity, so this one holds the action table of that type.
todo access-control entity create authzen.user
todo access-control scope create todo.contribute --description 'Create todos, and call the routes that change them'

# The todo application's own actions. An editor can change only the todos that name them as owner.
todo access-control entity actions set authzen.user --row can_read_user=iam.user_read
todo access-control entity actions set todo --creator-property ownerID \
    --row can_read_todos=todo.todo_read \
    --row can_create_todo=todo.contribute \
    --row can_update_todo=todo.todo_manageOwn \
    --row can_delete_todo=todo.todo_manageOwn

# The gateway's routes. A gateway does not know the owner of a todo.
todo endpoint create GET '/users/{id}' --scopes iam.user_read
todo endpoint create GET /todos --scopes todo.todo_read
todo endpoint create POST /todos --scopes todo.contribute
todo endpoint create PUT '/todos/{id}' --scopes todo.contribute
todo endpoint create DELETE '/todos/{id}' --scopes todo.contribute

while read -r email external_id; do
    todo user create "${email%@*}" --email "$email" --external-id "$external_id" --place org </dev/null
done <<'END'
rick@the-citadel.com CiRmZDA2MTRkMy1jMzlhLTQ3ODEtYjdiZC04Yjk2ZjVhNTEwMGQSBWxvY2Fs
morty@the-citadel.com CiRmZDE2MTRkMy1jMzlhLTQ3ODEtYjdiZC04Yjk2ZjVhNTEwMGQSBWxvY2Fs
summer@the-smiths.com CiRmZDI2MTRkMy1jMzlhLTQ3ODEtYjdiZC04Yjk2ZjVhNTEwMGQSBWxvY2Fs
beth@the-smiths.com CiRmZDM2MTRkMy1jMzlhLTQ3ODEtYjdiZC04Yjk2ZjVhNTEwMGQSBWxvY2Fs
jerry@the-smiths.com CiRmZDQ2MTRkMy1jMzlhLTQ3ODEtYjdiZC04Yjk2ZjVhNTEwMGQSBWxvY2Fs
END

todo access-control create 'Read todos' --scope todo.todo_read --scope iam.user_read
todo access-control create 'Edit own todos' --scope todo.contribute --scope todo.todo_manageOwn
todo access-control create 'Edit all todos' --scope todo.todo_manage
todo user-group create 'Todo viewers'
todo user-group create 'Todo editors'
todo user-group create 'Todo admins'
todo user-group controls add 'Todo viewers' 'Read todos'
todo user-group controls add 'Todo editors' 'Edit own todos'
todo user-group controls add 'Todo admins' 'Edit all todos'
todo user-group members add 'Todo viewers' rick morty summer beth jerry
todo user-group members add 'Todo editors' rick morty summer
todo user-group members add 'Todo admins' rick

todo credential create enforcement-point todo-app --token-out todo-app.key
