/* SPDX-License-Identifier: Apache-2.0
 *
 * Takes and releases a lock of etcd's lock service, one call at a time. --mode is the lease's id.
 */
#include <grpcpp/grpcpp.h>

#include <string>

#include "etcd_lock.grpc.pb.h"
#include "load.h"

int main(int argc, char **argv)
{
    load_options options;
    load_begin(argc, argv, &options);
    auto stub = v3lockpb::Lock::NewStub(
        grpc::CreateChannel(options.address, grpc::InsecureChannelCredentials()));
    v3lockpb::LockRequest lock;
    lock.set_name("bench");
    lock.set_lease(std::stoll(options.mode));
    while (!load_is_over()) {
        grpc::ClientContext locking, unlocking;
        v3lockpb::LockResponse held;
        v3lockpb::UnlockRequest unlock;
        v3lockpb::UnlockResponse released;
        uint64_t stamp = load_start();
        bool is_held = stub->Lock(&locking, lock, &held).ok();
        unlock.set_key(held.key());
        load_end(stamp, is_held && stub->Unlock(&unlocking, unlock, &released).ok());
    }
    return load_report();
}
