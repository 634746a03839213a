# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
project(seats CXX)

find_package(Leat 0.5 REQUIRED)

add_executable(seats seats.cpp)
target_compile_features(seats PRIVATE cxx_std_23)
target_link_libraries(seats PRIVATE Leat::service)
