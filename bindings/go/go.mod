module leat.local/leat

go 1.27
