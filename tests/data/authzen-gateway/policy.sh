# shellcheck shell=bash
# The policy that the cases assume. `operator` runs `bailiwick` as a platform operator.
todo() { operator --org todo "$@"; }

operator org create todo --name Todo --owner ada
todo entity create todo
todo endpoint create GET '/users/{id}' --scopes todo.todo_read
todo endpoint create GET /todos --scopes todo.todo_read
todo endpoint create POST /todos --scopes todo.todo_manage
todo endpoint create PUT '/todos/{id}' --scopes todo.todo_manage
todo endpoint create DELETE '/todos/{id}' --scopes todo.todo_manage

for email in {rick,morty}@the-citadel.com {summer,beth,jerry}@the-smiths.com; do
    todo user create "${email%@*}" --email "$email" --place org
done
todo access-control create 'Read todos' --scope todo.todo_read
todo access-control create 'Edit todos' --scope todo.todo_manage
todo user-group create 'Todo viewers'
todo user-group create 'Todo editors'
todo user-group controls add 'Todo viewers' 'Read todos'
todo user-group controls add 'Todo editors' 'Edit todos'
todo user-group members add 'Todo viewers' beth jerry
todo user-group members add 'Todo editors' rick morty summer

todo credential create enforcement-point gateway --token-out gateway.key
