# SPDX-License-Identifier: Apache-2.0
# Two archives, because the simulator replaces TLS and keeps the cipher.
inc_crypto = include_directories('include')
libcrypto_dep = dependency('libcrypto', version: '>=3.0')
libssl_dep = dependency('libssl', version: '>=3.0')
ipsec_mb_dep = cc.find_library('IPSec_MB', has_headers: 'intel-ipsec-mb.h')

crypto_aead_lib = static_library('leat_crypto_aead', 'aead.c', c_args: whole_objects,
  include_directories: inc_crypto, dependencies: [base_dep, libcrypto_dep, ipsec_mb_dep])
crypto_tls_lib = static_library('leat_crypto_tls', 'authority.c', 'certificate.c', 'tls.c', c_args: whole_objects,
  include_directories: inc_crypto, dependencies: [base_dep, libcrypto_dep, libssl_dep])

crypto_headers = declare_dependency(include_directories: inc_crypto)
crypto_aead_dep = declare_dependency(link_with: crypto_aead_lib, include_directories: inc_crypto)
crypto_dep = declare_dependency(link_with: [crypto_tls_lib, crypto_aead_lib], include_directories: inc_crypto)
