"""Creates, changes, reads and deletes objects with the client of openapi-python-client."""

import io
import os
import ssl
from pathlib import Path

from bailiwick_api import AuthenticatedClient, models
from bailiwick_api.api.applications import create_application, delete_application
from bailiwick_api.api.decisions import check
from bailiwick_api.api.files import import_csv
from bailiwick_api.api.stores import (
    create_store,
    delete_store,
    get_store,
    list_stores,
    replace_store,
    update_store,
)
from bailiwick_api.api.users import create_user, delete_user, update_user
from bailiwick_api.types import File

url, key = os.environ["API_URL"], Path("owner.key").read_text().strip()
tls = ssl.create_default_context(cafile=os.environ["API_CA"])
client = AuthenticatedClient(url, key, verify_ssl=tls)

body = models.StoreCreate(code="quay-1", name="Quay", zone="north")
store = create_store.sync("harbour", client=client, body=body)
assert isinstance(store, models.Store), store
assert (store.id, store.zone, store.active) == ("quay-1", "north", True), store

patch = models.StorePatch(name="Old Quay")
preview = update_store.sync("harbour", "quay-1", client=client, body=patch, dry_run=True)
assert isinstance(preview, models.Preview) and preview.changes_total == 1, preview
proposed = update_store.sync("harbour", "quay-1", client=client, body=patch, propose=True)
assert isinstance(proposed, models.Proposed), proposed
etag = get_store.sync_detailed("harbour", "quay-1", client=client).headers["ETag"]
store = update_store.sync("harbour", "quay-1", client=client, body=patch, if_match=etag)
assert isinstance(store, models.Store) and (store.name, store.zone) == ("Old Quay", "north"), store
problem = update_store.sync("harbour", "quay-1", client=client, body=patch, if_match=etag)
assert isinstance(problem, models.Problem) and problem.code == "precondition_failed", problem

replace_store.sync("harbour", "quay-1", client=client, body=models.StoreReplace(name="Pier"))
store = get_store.sync("harbour", "quay-1", client=client)
assert isinstance(store, models.Store) and (store.name, store.zone) == ("Pier", None), store

first = list_stores.sync("harbour", client=client, limit=2)
assert isinstance(first, models.StorePage) and first.next_cursor is not None, first
second = list_stores.sync("harbour", client=client, limit=2, cursor=first.next_cursor)
assert isinstance(second, models.StorePage), second
assert len({item.id for item in first.items + second.items}) == 4, (first, second)

sets = [models.SetAssignmentInput(set_="shop-floor", places=["store:quay-1"])]
new_user = models.UserCreate(name="Relief cashier", places=["store:quay-1"], sets=sets)
user = create_user.sync("harbour", client=client, body=new_user)
assert isinstance(user, models.User) and user.sets[0].set_ == "shop-floor", user
user = update_user.sync("harbour", user.id, client=client, body=models.UserPatch(active=False))
assert isinstance(user, models.User) and not user.active and len(user.sets) == 1, user

request = models.AccessRequest(subject=f"user:{user.id}", action="GET", resource="/v2/leads")
result = check.sync("harbour", client=client, body=request)
assert isinstance(result, models.CheckResult) and result.reason == "subject_inactive", result

new_application = models.ApplicationCreate(name="ERP", roles=[])
application = create_application.sync("harbour", client=client, body=new_application)
assert isinstance(application, models.NewApplication) and application.secret, application

csv = File(io.BytesIO(b"code,name\nquay-1,Imported\n"))
import_csv.sync("harbour", models.ImportCsvKind.STORES, client=client, body=csv)
store = get_store.sync("harbour", "quay-1", client=client)
assert isinstance(store, models.Store) and store.name == "Imported", store

assert delete_application.sync_detailed("harbour", application.id, client=client).status_code == 204
assert delete_user.sync_detailed("harbour", user.id, client=client).status_code == 204
assert delete_store.sync_detailed("harbour", "quay-1", client=client).status_code == 204
problem = get_store.sync("harbour", "quay-1", client=client)
assert isinstance(problem, models.Problem) and problem.code == "not_found", problem
