# shellcheck shell=bash
# Follows interop.sh, and lets its editors issue refunds. The store never closes, so that the
# benchmark can run at any time.
todo store create dover --name Dover --time-zone Europe/London
todo store hours set store:dover --open 'Mon-Sun 00:00-24:00'
todo rule create till-refund --group 'Todo editors' --allow refund/issue \
    --if 'resource.amount in 0..50' --if 'resource.soldBy != subject' --if 'store is open'
